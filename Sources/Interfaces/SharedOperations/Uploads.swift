package import Authorization
import Engines
package import MetadataState

extension ObjectOperations {
    /// Takes in the body of a PutObject, and makes the object.
    /// - Parameter describe: is called with the right that the caller has after the body has arrived.
    package func storeObject(
        _ body: BodyToStore, _ request: ClientRequest, describe: (ClientRequest) throws(S3Error) -> PutDescription
    ) async throws(S3Error) -> PutObjectResult {
        let bucket = try request.bucketReference()
        let (content, admitted) = try await receiveContent(body, of: request) { () throws(S3Error) in
            try await checkBucket(bucket, request)
        }
        return try await naming(content, admitted) { request throws(S3Error) in
            let put = try describe(request).request(content.body, content.digests)
            return try await engine.write(put, consistency: request.write, for: request)
        }
    }

    /// The upload is looked up before the body is read: its checksum algorithm binds the parts.
    /// - Returns: the part, and the kind of checksum that the upload was started with.
    package func storePart(_ number: UInt16, _ body: BodyToStore, _ request: ClientRequest) async throws(S3Error) -> (
        part: ObjectPart, checksumKind: ObjectChecksum.Kind?
    ) {
        let known = try request.uploadReference()
        let info = try await startedUpload(known, request)
        if let expected = info.checksumAlgorithm, let promised = body.promised, promised != expected {
            throw .invalidRequest(
                "Checksum Type mismatch occurred, expected checksum Type: \(expected.name.lowercased()), "
                    + "actual checksum Type: \(promised.name.lowercased())")
        }
        let (content, admitted) = try await receiveContent(
            body, of: request, computing: body.promised == nil ? info.checksumAlgorithm : nil
        ) {}
        let etag = EntityTag(md5: content.digests.md5)
        try await naming(content, admitted) { request throws(S3Error) in
            let part = PutPart(
                upload: try request.uploadReference(), number: number, body: content.body, etag: etag,
                checksum: content.digests.checksum, crc64: getsDefaultChecksum(info) ? content.digests.crc64 : nil)
            try await engine.write(part, for: request)
        }
        let part = ObjectPart(number: number, size: content.body.byteCount, etag: etag, checksum: content.digests.checksum)
        return (part, info.checksumKind)
    }

    /// Whether a new part of the upload keeps its CRC64NVME, of which the object's is made.
    package func getsDefaultChecksum(_ upload: MultipartUploadInfo) -> Bool {
        upload.checksumAlgorithm == nil && engine.canStore(.moreChecksums)
    }

    /// What an upload was started with, for a request that goes on with it.
    ///
    /// Where objects belong to their writers, nobody may bring parts to the upload of another account: its object would be that
    /// account's. The ids of uploads are no secret.
    /// - Throws: `NoSuchUpload`, `AccessDenied`, what the engine throws.
    package func startedUpload(
        _ upload: MultipartUploadReference, _ request: ClientRequest
    ) async throws(S3Error) -> MultipartUploadInfo {
        let info = try await request.answering { () async throws(EngineError) in
            try await engine.getMultipartUpload(upload, read: request.read)
        }
        let owners = [request.identity.owner.canonicalID, request.bucketOwner.canonicalID]
        guard request.ownership == .bucketOwnerEnforced || owners.contains(info.owner.canonicalID) else {
            throw .accessDenied()
        }
        return info
    }

    /// As `startedUpload`, but nil for an upload that is gone. The completion judges that, because it may be a repetition.
    package func unfinishedUpload(
        _ upload: MultipartUploadReference, _ request: ClientRequest
    ) async throws(S3Error) -> MultipartUploadInfo? {
        do throws(S3Error) { return try await startedUpload(upload, request) } catch {
            if error.code == "NoSuchUpload" { return nil }
            throw error
        }
    }
}

/// What the head of a PutObject says.
package final class PutDescription: Sendable {
    private let bucket: BucketReference
    private let key: ObjectKey
    private let attributes: StoredAttributes
    private let conditions: WriteConditions
    private let owner: Owner

    /// - Parameter attributes: are checked after the names.
    package init(_ request: borrowing ClientRequest, attributes: () throws(S3Error) -> StoredAttributes) throws(S3Error) {
        bucket = try request.bucketReference()
        key = try request.objectKey()
        self.attributes = try attributes()
        conditions = try request.writeConditions()
        owner = request.objectOwner
    }

    package func request(_ body: VersionBody, _ digests: S3BodyDigests) -> PutObject {
        request(
            body, etag: EntityTag(md5: digests.md5),
            checksum: digests.checksum ?? digests.crc64.map(ObjectChecksum.init(crc64:)))
    }

    package func request(_ body: VersionBody, etag: EntityTag, checksum: ObjectChecksum?) -> PutObject {
        PutObject(
            bucket: bucket, key: key, body: body, etag: etag, checksum: checksum, attributes: attributes, owner: owner,
            conditions: conditions)
    }
}
