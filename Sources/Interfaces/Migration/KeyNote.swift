import Authorization
import Crypto
import MetadataState
import TextFormats

/// How far a key of a bucket that is read through has been taken from the source. It only ever moves forward.
///
/// A note is an empty object of the same key in a bucket of notes. Its ETag is the state, so that a condition can name it.
enum KeyNote: Equatable {
    /// There is no note. What is here counts, and else what the source has.
    case untouched
    /// So many of its versions are here, and not the newest: the source counts.
    case partial(UInt64)
    /// The source does not count any more.
    case settled

    static let bucketPrefix = BucketName.notesPrefix

    /// The bucket's id follows, so that one that is made anew has no old notes.
    static func bucketPrefix(for bucket: String) -> String {
        bucketPrefix + Hexadecimal.encode(SHA256.hash(data: Array(bucket.utf8)).prefix(8)).text + "-"
    }

    init(_ etag: EntityTag) { self = etag.low == 0 ? .settled : .partial(etag.low) }

    var etag: EntityTag {
        if case .partial(let count) = self { EntityTag(high: 0, low: count) } else { EntityTag(high: 0, low: 0) }
    }
}
