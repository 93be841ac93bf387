package import MetadataState
import NIOCore

/// Operations that the tests propose.
package enum TestOperations {
    package static let bucket = "tests"
    package static let owner = Owner(canonicalID: "owner", displayName: "owner")

    /// A bucket that keeps every version, so that a put that takes effect twice shows.
    package static let setUp: [MetadataChange] = [
        .createBucket(CreateBucket(name: bucket, owner: owner, location: "")),
        .setBucketVersioning(
            SetBucketVersioning(bucket: BucketReference(name: bucket, requiredOwner: nil), versioning: .enabled)),
    ]

    package static func put(_ key: String, _ value: UInt64, byteCount: Int = 0) throws -> [UInt8] {
        bytes(
            .putObject(
                PutObject(
                    bucket: BucketReference(name: bucket, requiredOwner: nil), key: try ObjectKey(Array(key.utf8)),
                    body: .inline(ByteBuffer(repeating: 7, count: byteCount)), etag: EntityTag(high: 0, low: value),
                    owner: owner)))
    }

    package static func bytes(_ change: MetadataChange) -> [UInt8] {
        MetadataOperation(opID: 1, timestamp: 1000, change: change).encoded
    }
}
