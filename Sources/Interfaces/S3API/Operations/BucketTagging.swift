package import Authorization
import Engines
package import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations

extension S3Operations {
    /// GetBucketTagging.
    package func getBucketTagging(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let tags = try await bucketTags(request)
        guard !tags.isEmpty else { throw .noSuchTagSet(bucket: request.bucket) }
        return HTTPResponse(tags)
    }

    /// PutBucketTagging: takes the place of all tags that the bucket had.
    package func putBucketTagging(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try BucketName.validate(request.bucket)
        try await setBucketTags(try await tagSet(of: request, .bucket).tags, request)
        return HTTPResponse(status: .noContent, headers: [:])
    }

    /// DeleteBucketTagging. It succeeds where there are no tags.
    package func deleteBucketTagging(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await setBucketTags([], request)
        return HTTPResponse(status: .noContent, headers: [:])
    }

    func bucketTags(_ request: S3Request) async throws(S3Error) -> [ResourceTag] {
        let bucket = try request.bucketReference()
        return try await request.answering { () async throws(EngineError) in
            try await engine.getBucketTags(bucket, read: request.read)
        }
    }

    func setBucketTags(_ tags: [ResourceTag], _ request: S3Request) async throws(S3Error) {
        let change = SetBucketTagging(bucket: try request.bucketReference(), tags: tags)
        try await engine.write(change, for: request.facts)
    }
}
