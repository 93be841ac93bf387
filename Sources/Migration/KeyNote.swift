import Crypto
import Metadata
import S3API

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

    init(_ etag: ETag) { self = etag.low == 0 ? .settled : .partial(etag.low) }

    var etag: ETag { if case .partial(let count) = self { ETag(high: 0, low: count) } else { ETag(high: 0, low: 0) } }
}
