package import Authorization
package import HTTP1Server
import MetadataState
import NIOHTTP1

extension S3Operations {
    /// AbortMultipartUpload: the upload and its parts go.
    package func abortMultipartUpload(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let upload = try request.facts.uploadReference()
        try await engine.write(AbortMultipartUpload(upload), for: request.facts)
        return HTTPResponse(status: .noContent, headers: [:])
    }
}
