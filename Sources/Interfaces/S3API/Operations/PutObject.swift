import Authorization
import HTTP1Server
import MetadataState
import NIOCore
import NIOHTTP1
import SharedOperations

extension S3Operations {
    /// PutObject.
    func putObject(_ request: S3Request) throws(S3Error) -> S3Answer {
        let put = try description(of: request)
        if case .collected(let bytes, let digests) = request.body, bytes.readableBytes <= VersionBody.inlineByteCountMax {
            return .put(put.request(.inline(bytes), digests))
        }
        return .later { [self] () async throws(S3Error) in
            HTTPResponse(
                try await objects.storeObject(try request.bodyToStore(), request.facts) { facts throws(S3Error) in
                    try description(of: request.with(facts))
                })
        }
    }

    private func description(of request: S3Request) throws(S3Error) -> PutDescription {
        let list = try accessControlList(of: request)
        return try PutDescription(request.facts) { () throws(S3Error) in
            var attributes = try StoredAttributes(request.headers)
            attributes.accessControlList = list
            return attributes
        }
    }
}

extension HTTPResponse {
    /// What PutObject answers.
    init(_ result: PutObjectResult) {
        self.init(status: .ok, headers: HTTPResponseHeaders(result))
    }
}
