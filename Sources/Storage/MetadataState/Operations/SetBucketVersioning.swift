package struct SetBucketVersioning: Hashable, Sendable {
    package var bucket: BucketReference
    /// `.enabled` or `.suspended`.
    package var versioning: BucketVersioning

    package init(bucket: BucketReference, versioning: BucketVersioning) {
        self.bucket = bucket
        self.versioning = versioning
    }
}

extension SetBucketVersioning: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .setBucketVersioning(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.setBucketVersioning, body: nil, extraByteCount: 0) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.writeInteger(versioning.rawValue)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(bucket: decoder.readBucket(), versioning: decoder.readCode(unknown: "a versioning state is unknown"))
    }
}
