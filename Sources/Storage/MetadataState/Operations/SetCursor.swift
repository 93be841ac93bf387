/// Remembers how far somebody has come in the change feed, or forgets it.
package struct SetCursor: Hashable, Sendable {
    /// At most `CursorLimits.nameByteCountMax`, and not empty.
    package var name: String
    /// All changes up to here need not be read again. Nil: the cursor goes.
    package var position: CommitPosition?

    package init(name: String, position: CommitPosition?) {
        self.name = name
        self.position = position
    }
}

extension SetCursor: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .setCursor(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        // It counts as removing because there are few cursors, and each one replaces its predecessor.
        OperationTraits(.setCursor, body: nil, extraByteCount: 0, priority: .urgent)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(name)
        encoder.write(position)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(name: decoder.readText(), position: decoder.readOptionalPosition())
    }
}
