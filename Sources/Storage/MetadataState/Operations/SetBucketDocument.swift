/// Gives a bucket a document, in place of the one that it had.
package struct SetBucketDocument: Hashable, Sendable {
    package var bucket: BucketReference
    package var kind: BucketDocumentKind
    /// At most `kind.byteCountMax`. Empty: the bucket has none from now on.
    package var bytes: [UInt8]
    /// Set by a caller that knows more about the change than its bytes tell.
    package var priority: SpacePriority?

    package init(bucket: BucketReference, kind: BucketDocumentKind, bytes: [UInt8]) {
        self.bucket = bucket
        self.kind = kind
        self.bytes = bytes
    }
}

extension SetBucketDocument: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .setBucketDocument(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [] }

    private var defaultPriority: SpacePriority {
        if kind.affectsAccess { return SpacePriority(replacing: 0, with: bytes.count) }
        // Lifecycle rules are a way out of a full disk.
        return kind == .lifecycle || kind == .readThrough || bytes.isEmpty ? .removing : .ordinary
    }

    var traits: OperationTraits {
        OperationTraits(
            .setBucketDocument, needs: kind.neededVersion, body: nil, extraByteCount: bytes.count,
            priority: priority ?? defaultPriority)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.writeInteger(kind.rawValue)
        encoder.write(bytes.span)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), kind: decoder.readCode(unknown: "a bucket's document is of an unknown kind"),
            bytes: decoder.readBytes())
    }
}
