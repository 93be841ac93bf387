package import Authorization
import Engines
package import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

extension S3Operations {
    /// CompleteMultipartUpload: the parts named become the object. Repeated after success it answers the same again.
    package func completeMultipartUpload(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let upload = try request.facts.uploadReference()
        // 10,000 parts with a SHA-512 each are 2.3 MiB without white space. SDKs differ in the name of the root element.
        let parts = try await document(of: request, root: nil, byteCountMax: 3 << 20, CompletionList.parts)
        guard let parts else { throw .malformedXML }
        // The key is not needed, but one that comes must be right.
        if let key = try customerKey(request), let started = try await objects.unfinishedUpload(upload, request.facts) {
            try objects.customerCipher(for: started.protection?.encryption, key: key, isUpload: true)
        }
        let result = try await complete(upload, of: parts, request)
        var response = Self.answer(result, partCount: parts.count, request)
        // The write is in this node's state, so no peer is asked.
        let version = GetObject(
            bucket: BucketReference(name: request.bucket, requiredOwner: nil), key: upload.key, versionID: result.versionID,
            read: .eventual)
        if let made = try? await engine.headObject(version), made.etag == result.etag {
            response.headers.add(made.protection?.encryption, answering: request.headers)
            addExpiration(
                size: made.size, tags: made.attributes.tags, modified: made.lastModifiedMilliseconds, request.facts,
                to: &response.headers)
        }
        return response
    }

    private func complete(
        _ upload: MultipartUploadReference, of parts: [CompletedPart], _ request: S3Request
    ) async throws(S3Error) -> PutObjectResult {
        var checksum = try ObjectChecksum.value(in: request.headers)
        let expectedSize = try Self.expectedSize(request.headers)
        let conditions = try request.facts.writeConditions()
        // Without `-N` a value does not say of which kind it is: minio-go sends composite ones so.
        let started = try await checksumKind(of: upload, isWanted: checksum?.kind == .fullObject, request)
        let named = try request.headers.first(name: "x-amz-checksum-type").map(ObjectChecksum.Kind.init(name:))
        let only: ObjectChecksum.Kind? = checksum?.algorithm.supports(.fullObject) == false ? .composite : nil
        if let kind = started ?? named ?? only, kind == .composite {
            checksum = checksum.map { ObjectChecksum(algorithm: $0.algorithm, kind: kind, digest: $0.digest) }
        }
        let completion = CompleteMultipartUpload(
            upload: upload, parts: parts, checksum: checksum, expectedSize: expectedSize, conditions: conditions)
        try await objects.requireReadableSources(of: [completion.change], request.facts)
        do throws(EngineError) {
            return try await engine.write(completion)
        } catch {
            if error.code == .invalidArgument, completion.expectedSize != nil {
                throw .invalidRequest("The provided 'x-amz-mp-object-size' header value does not match what was computed.")
            }
            throw S3Error(error, for: request.facts)
        }
    }

    private static func answer(_ result: PutObjectResult, partCount: Int, _ request: S3Request) -> HTTPResponse {
        var headers = HTTPResponseHeaders.xml
        headers.addVersion(madeBy: result)
        headers.add(revision: result.revision)
        var document = XMLWriter(root: "CompleteMultipartUploadResult")
        document.element("Location", request.objectAddress)
        document.element("Bucket", request.bucket)
        document.element("Key", request.key)
        document.open("ETag")
        document.etag(result.etag)
        document.close("ETag")
        document.checksum(result.checksum, partCount: partCount)
        return HTTPResponse(
            status: .ok, headers: headers, body: .bytes(document.finish(root: "CompleteMultipartUploadResult")))
    }

    private static func expectedSize(_ headers: HTTPHeaders) throws(S3Error) -> UInt64? {
        guard let text = headers.first(name: "x-amz-mp-object-size") else { return nil }
        guard let size = UInt64(text) else {
            throw .invalidRequest("Value for x-amz-mp-object-size header is invalid.")
        }
        return size
    }

    /// `x-amz-checksum-type` must be what the upload was started with.
    /// - Returns: the kind that it was started with; nil: it has none, is gone, or did not have to be looked at.
    private func checksumKind(
        of upload: MultipartUploadReference, isWanted: Bool, _ request: S3Request
    ) async throws(S3Error) -> ObjectChecksum.Kind? {
        let name = request.headers.first(name: "x-amz-checksum-type")
        guard isWanted || name != nil || request.facts.dependsOnUpload else { return nil }
        guard let info = try await objects.unfinishedUpload(upload, request.facts) else { return nil }
        guard let name, let started = info.checksumKind, started != (try ObjectChecksum.Kind(name: name)) else {
            return info.checksumKind
        }
        throw .invalidRequest(
            "The upload was created using the \(started.name) checksum mode. "
                + "The complete request must use the same checksum mode.")
    }
}

/// The document of CompleteMultipartUpload.
package enum CompletionList {
    package static let partCountMax = ClientRequest.partCountMax

    /// - Throws: `MalformedXML` for no part, more than 10,000, or a part without number or tag; `InvalidArgument` for a number out
    ///   of range; `InvalidRequest` for a checksum that is none.
    static func parts(_ document: XMLElement) throws(S3Error) -> [CompletedPart] {
        var parts: [CompletedPart] = []
        for element in document.children where element.name == "Part" {
            guard parts.count < partCountMax, let numberText = element.value("PartNumber"), let tag = element.value("ETag"),
                let number = Int(numberText)
            else { throw .malformedXML }
            guard (1...partCountMax).contains(number) else {
                throw .invalidArgument(
                    "Part number must be an integer between 1 and 10000, inclusive", name: "PartNumber", value: numberText)
            }
            parts.append(
                CompletedPart(number: UInt16(number), etag: ETagMatch(text: tag), checksum: try checksum(element)))
        }
        guard !parts.isEmpty else { throw .malformedXML }
        return parts
    }

    private static func checksum(_ element: XMLElement) throws(S3Error) -> ObjectChecksum? {
        for algorithm in ChecksumAlgorithm.allCases {
            guard let text = element.value(algorithm.elementName.description), !text.isEmpty else { continue }
            guard let checksum = ObjectChecksum(algorithm: algorithm, text: text), checksum.kind == .fullObject else {
                throw .invalidRequest("Value for \(algorithm.elementName) is invalid.")
            }
            return checksum
        }
        return nil
    }
}
