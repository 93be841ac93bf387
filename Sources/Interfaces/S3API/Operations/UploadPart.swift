package import Authorization
package import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations

extension S3Operations {
    /// UploadPart.
    package func uploadPart(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let (part, upload) = try await objects.storePart(
            try request.requiredPartNumber(), try request.bodyToStore(), customerKey: try await partKey(request), request.facts)
        var headers: HTTPResponseHeaders = ["ETag": part.etag.quoted]
        headers.addChecksum(ofPart: part.checksum, in: upload.checksumKind ?? .fullObject)
        headers.add(upload.protection?.encryption, answering: request.headers)
        return HTTPResponse(status: .ok, headers: headers)
    }
}

extension S3Request {
    func bodyToStore() throws(S3Error) -> BodyToStore {
        BodyToStore(body, promised: try ChecksumAlgorithm.promised(by: headers), on: eventLoop)
    }
}

extension ChecksumAlgorithm {
    /// The algorithm that a request's headers promise a value of, or ask for; the front computes and verifies it.
    /// - Throws: `InvalidRequest` for one that S3 does not know.
    static func promised(by headers: HTTPHeaders) throws(S3Error) -> ChecksumAlgorithm? {
        if let algorithm = allCases.first(where: { headers.contains(name: $0.headerName) }) { return algorithm }
        for name in headers[canonicalForm: "x-amz-trailer"] {
            if let algorithm = allCases.first(where: { $0.headerName == name.lowercased() }) { return algorithm }
        }
        for header in ["x-amz-sdk-checksum-algorithm", "x-amz-checksum-algorithm"] {
            if let name = headers.first(name: header) { return try .named(name) }
        }
        return nil
    }
}
