/// Changes nothing, and fails if an object's key starts with a prefix. It guards the other changes of a transaction.
package struct CheckEmpty: Hashable, Sendable {
    /// In one operation. Each may have to pass deleted records that the store has not compacted yet.
    package static let countMax = 16
    /// The keys with delete markers that all checks of one operation may pass.
    package static let hiddenKeyCountMax = 10_000

    package var bucket: BucketReference
    /// Empty: the whole bucket.
    package var prefix: [UInt8]

    /// - Throws: `.keyTooLong`.
    package init(bucket: BucketReference, prefix: [UInt8]) throws(EngineError) {
        guard prefix.count <= ObjectKey.byteCountMax else { throw EngineError(.keyTooLong) }
        self.bucket = bucket
        self.prefix = prefix
    }
}

extension CheckEmpty: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .checkEmpty(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.checkEmpty, body: nil, extraByteCount: prefix.count, priority: .removing) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(prefix.span)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        bucket = try decoder.readBucket()
        prefix = try decoder.readBytes()
        guard prefix.count <= ObjectKey.byteCountMax else { throw DecodingError("a prefix is too long") }
    }
}
