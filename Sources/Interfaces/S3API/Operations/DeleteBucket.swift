package import Authorization
package import HTTP1Server
import MetadataState
import NIOHTTP1

extension S3Operations {
    /// DeleteBucket: an empty one; uploads in progress go with it.
    package func deleteBucket(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bucket = try request.bucketReference()
        try await engine.write(DeleteBucket(bucket: bucket), for: request.facts)
        return HTTPResponse(status: .noContent, headers: [:])
    }
}
