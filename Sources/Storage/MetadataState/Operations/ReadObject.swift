/// Reads the current object of a key inside a transaction. The reply is nil if there is none.
package struct ReadObject: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// Includes a body of up to 128 KiB, or the description of an external one.
    package var withBody: Bool
    /// Reads this version instead, and is refused if it is gone.
    package var versionID: ObjectVersionID?

    package init(bucket: BucketReference, key: ObjectKey, withBody: Bool, versionID: ObjectVersionID? = nil) {
        self.bucket = bucket
        self.key = key
        self.withBody = withBody
        self.versionID = versionID
    }
}

extension ReadObject: LoggedRequest {
    package typealias Reply = ReadResult?

    package var change: MetadataChange { .readObject(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits {
        OperationTraits(.readObject, body: nil, extraByteCount: 0, priority: withBody ? .ordinary : .removing)
    }

    package static func unwrap(_ reply: MetadataReply) -> ReadResult? {
        guard case .read(let result) = reply else { preconditionFailure("a read was answered as something else") }
        return result
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(withBody)
        encoder.write(versionID)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        bucket = try decoder.readBucket()
        key = try decoder.readKey()
        withBody = try decoder.readPresence()
        versionID = try decoder.readVersionID()
    }
}
