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
}
