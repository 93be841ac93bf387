import Authorization
import Crypto
import MetadataState
import TextFormats

/// How far a key of a bucket that is read through has been taken from the source. It only ever moves forward.
///
/// A note is an empty object of the same key in a bucket of notes. Its ETag is the state, so that a condition can name it.
package enum KeyNote: Equatable {
    /// There is no note. What is here counts, and else what the source has.
    case untouched
    /// So many of its versions are here, and not the newest: the source counts.
    /// `last` is the fingerprint of the version that was copied last. Older releases leave it out, and ignore it.
    case partial(UInt64, last: String?)
    /// The source does not count any more.
    case settled

    package static let bucketPrefix = BucketName.notesPrefix
    private static let lastField = "last"

    /// The bucket's id follows, so that one that is made anew has no old notes.
    package static func bucketPrefix(for bucket: String) -> String {
        bucketPrefix + Hexadecimal.encode(SHA256.hash(data: Array(bucket.utf8)).prefix(8)).text + "-"
    }

    /// - Throws: if the object is not a note. The bucket's owner can overwrite notes through a node that has no source.
    init(_ info: ObjectInfo) throws(EngineError) {
        guard info.etag == EntityTag(high: 0, low: info.etag.low), info.etag.low <= UInt32.max else {
            throw EngineError(.notImplemented, "This key cannot be read through, because a client has overwritten its note.")
        }
        let last = info.attributes.userMetadata.first { $0.name == Self.lastField }?.value
        self = info.etag.low == 0 ? .settled : .partial(info.etag.low, last: last)
    }

    var etag: EntityTag {
        if case .partial(let count, _) = self { EntityTag(high: 0, low: count) } else { EntityTag(high: 0, low: 0) }
    }

    var attributes: StoredAttributes {
        var attributes = StoredAttributes()
        if case .partial(_, let last?) = self { attributes.userMetadata = [MetadataField(name: Self.lastField, value: last)] }
        return attributes
    }
}
