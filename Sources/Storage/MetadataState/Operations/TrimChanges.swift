/// Makes the change feed forget the changes before a position.
package struct TrimChanges: Sendable {
    let position: CommitPosition

    package init(before position: CommitPosition) { self.position = position }
}

extension TrimChanges: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .trimChanges(position) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.trimChanges, body: nil, extraByteCount: 0, priority: .urgent) }

    func encode(to encoder: inout OperationEncoder) { encoder.write(position) }

    init(from decoder: inout OperationDecoder) throws(DecodingError) { position = try decoder.readPosition() }
}
