package import HTTPServer
package import Metadata
import NIOHTTP1

extension S3Operations {
    /// The upload is looked up before the body is read: its checksum algorithm binds the parts.
    /// - Returns: the part, and the kind of checksum that the upload was started with.
    package func storePart(
        _ request: S3Request
    ) async throws(S3Error) -> (part: ObjectPart, checksumKind: ObjectChecksum.Kind?) {
        let number = try request.requiredPartNumber()
        let known = try request.uploadReference()
        let info = try await startedUpload(known, request)
        let promised = try ChecksumAlgorithm.promised(by: request.headers)
        if let expected = info.checksumAlgorithm, let promised, promised != expected {
            throw .invalidRequest(
                "Checksum Type mismatch occurred, expected checksum Type: \(expected.name.lowercased()), "
                    + "actual checksum Type: \(promised.name.lowercased())")
        }
        let (content, admitted) = try await receiveContent(
            of: request, computing: promised == nil ? info.checksumAlgorithm : nil
        ) {}
        let etag = ETag(md5: content.digests.md5)
        try await naming(content, admitted) { request throws(S3Error) in
            let part = PutPart(
                upload: try request.uploadReference(), number: number, body: content.body, etag: etag,
                checksum: content.digests.checksum, crc64: getsDefaultChecksum(info) ? content.digests.crc64 : nil)
            try await request.answering { () async throws(MetadataError) in try await engine.putPart(part) }
        }
        let part = ObjectPart(number: number, size: content.body.byteCount, etag: etag, checksum: content.digests.checksum)
        return (part, info.checksumKind)
    }

    /// Whether a new part of the upload keeps its CRC64NVME, of which the object's is made.
    func getsDefaultChecksum(_ upload: MultipartUploadInfo) -> Bool {
        upload.checksumAlgorithm == nil && engine.canStore(.moreChecksums)
    }

    /// UploadPart.
    package func uploadPart(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let (part, kind) = try await storePart(request)
        var headers: HTTPResponseHeaders = ["ETag": part.etag.quoted]
        headers.addChecksum(ofPart: part.checksum, in: kind ?? .fullObject)
        return HTTPResponse(status: .ok, headers: headers)
    }
}

extension S3Operations {
    /// What an upload was started with, for a request that goes on with it.
    ///
    /// Where objects belong to their writers, nobody may bring parts to the upload of another account: its object would be that
    /// account's. The ids of uploads are no secret.
    /// - Throws: `NoSuchUpload`, `AccessDenied`, what the engine throws.
    func startedUpload(
        _ upload: MultipartUploadReference, _ request: S3Request
    ) async throws(S3Error) -> MultipartUploadInfo {
        let info = try await request.answering { () async throws(MetadataError) in
            try await engine.getMultipartUpload(upload, read: request.read)
        }
        let owners = [request.identity.owner.canonicalID, request.bucketOwner.canonicalID]
        guard request.ownership == .bucketOwnerEnforced || owners.contains(info.owner.canonicalID) else {
            throw .accessDenied()
        }
        return info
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
