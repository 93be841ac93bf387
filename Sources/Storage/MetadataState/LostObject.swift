/// A version, or a part of an unfinished upload, that needs a stored body which is gone.
package struct LostObject: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case version(ObjectVersionID)
        case part(UploadID, number: UInt16)
    }

    package let bucket: String
    package let key: ObjectKey
    package let kind: Kind
    package let size: UInt64
    /// When it was written, UTC.
    package let modifiedMilliseconds: UInt64

    package init(bucket: String, key: ObjectKey, kind: Kind, size: UInt64, modifiedMilliseconds: UInt64) {
        (self.bucket, self.key, self.kind, self.size, self.modifiedMilliseconds) = (
            bucket, key, kind, size, modifiedMilliseconds
        )
    }
}
