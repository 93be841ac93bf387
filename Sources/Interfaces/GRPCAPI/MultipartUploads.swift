import Authorization
import Encryption
import Engines
import FoundationEssentials
import GRPCServer
import MetadataState
import SharedOperations
import SwiftProtobuf

extension MetadataService {
    func createMultipartUpload(
        _ message: RPCCreateMultipartUploadRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCCreateMultipartUploadResponse> {
        once(
            message, context,
            replay: { replies throws(S3Error) in
                guard case .uploadCreated(let id)? = replies.last else { throw S3Error.reusedRequestID }
                return response(id, to: message)
            },
            call: UnaryCall(request: { caller throws(S3Error) in
                let object = RPCObjectToPut.with {
                    ($0.bucket, $0.key, $0.attributes) = (message.bucket, message.key, message.attributes)
                }
                return try ClientRequest(putting: object, by: caller, for: .createMultipartUpload)
            }) { request throws(S3Error) in
                let attributes = try StoredAttributes(message.attributes)
                let cipher = try await objects.newCipher(try objects.encryption(nil, for: request))
                let upload = CreateMultipartUpload(
                    bucket: try request.bucketReference(), key: try request.objectKey(), attributes: attributes,
                    owner: request.objectOwner, checksumAlgorithm: nil, checksumKind: nil,
                    protection: ObjectProtection(
                        encryption: cipher?.encryption, originalMilliseconds: try originalTime(message.modifiedMs, request)))
                return response(try await engine.write(upload, for: request), to: message)
            })
    }

    private func response(_ id: UploadID, to message: RPCCreateMultipartUploadRequest) -> RPCCreateMultipartUploadResponse {
        .with {
            $0.upload = RPCMultipartUpload(id, of: message.key, in: message.bucket)
            $0.appliedIndex = appliedIndex
        }
    }

    func uploadPart(
        _ messages: GRPCRequestReader<RPCUploadPartRequest>, _ context: GRPCContext
    ) async throws(GRPCStatus) -> RPCUploadPartResponse {
        guard case .target(let target)? = try await messages.nextToKeep()?.part else {
            throw GRPCStatus(S3Error.invalid("the first message must contain the target"))
        }
        if target.hasExternal, try await messages.next() != nil {
            throw GRPCStatus(S3Error.invalid("no data may follow the target of an external part"))
        }
        let body = body(messages, context) { if case .data(let data)? = $0.part { data } else { nil } }
        do throws(S3Error) {
            let part: RPCPart = try await once(
                RPCUploadPartRequest.with { $0.target = target }, context, byteCount: .max,
                replay: { _ throws(S3Error) in
                    do throws(S3Error) { return try await repeatedPart(target, body) } catch { throw error.afterWriting }
                }
            ) { caller throws(S3Error) in
                var request = ClientRequest(.uploadPart, by: caller, of: target.upload)
                request.admit(try await access.decide(request))
                let number = try ClientRequest.partNumber("\(target.number)")
                if target.hasExternal { return try await putPart(number, target.external, request) }
                let part = try await objects.storePart(number, body.toStore, customerKey: nil, request).part
                return RPCPart(part.number, part.etag, size: part.size)
            }
            return .with { ($0.part, $0.appliedIndex) = (part, appliedIndex) }
        } catch { throw GRPCStatus(error) }
    }

    private func putPart(
        _ number: UInt16, _ external: RPCExternalBody, _ request: ClientRequest
    ) async throws(S3Error) -> RPCPart {
        let content = try PutContent(external: external)
        guard external.description_p.count <= ExternalParts.descriptionByteCountMax else {
            throw .invalid("the description of a part can have at most \(ExternalParts.descriptionByteCountMax) bytes")
        }
        guard content.etag.partCount == 0 else { throw .invalid("the etag of a part cannot end in -N") }
        return try await permitted(request) { request throws(S3Error) in
            let upload = try request.uploadReference()
            if request.dependsOnUpload { _ = try await objects.startedUpload(upload, request) }
            try await engine.write(
                PutPart(upload: upload, number: number, body: content.body, etag: content.etag, checksum: nil), for: request)
            return RPCPart(number, content.etag, size: external.size)
        }
    }

    /// The recorded reply does not describe the part, and another may have replaced it since, so this hashes the data again.
    private func repeatedPart(
        _ target: RPCUploadPartRequest.Target, _ body: UploadedBody<RPCUploadPartRequest>
    ) async throws(S3Error) -> RPCPart {
        let number = UInt16(clamping: target.number)
        if target.hasExternal {
            return RPCPart(number, try PutContent(external: target.external).etag, size: target.external.size)
        }
        while case .some = try await body.next() {}
        guard let id = UploadID(text: target.upload.uploadID) else { throw .reusedRequestID }
        var encryption: ObjectEncryption?
        do throws(EngineError) {
            let upload = MultipartUploadReference(
                bucket: BucketReference(name: target.upload.bucket, requiredOwner: nil),
                key: try ObjectKey(Array(target.upload.key.utf8)), uploadID: id)
            encryption = try await engine.getMultipartUpload(upload, read: .eventual).protection?.encryption
        } catch {
            guard error.code == .noSuchUpload || error.code == .noSuchBucket else { throw S3Error(error) }
        }
        let md5 = EntityTag(md5: body.digests.md5)
        let cipher = try await objects.cipher(for: encryption, customerKey: nil, isUpload: true)
        return RPCPart(number, cipher?.etag(for: md5) ?? md5, size: body.byteCount)
    }

    func completeMultipartUpload(
        _ message: RPCCompleteMultipartUploadRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCPutObjectResponse> {
        once(
            message, context,
            replay: { replies throws(S3Error) in RPCPutObjectResponse(try replies.putResult(), appliedIndex: appliedIndex) },
            call: UnaryCall(request: { caller throws(S3Error) in
                var request = ClientRequest(.completeMultipartUpload, by: caller, of: message.upload)
                request.lease = message.lease
                return try request.under(message.conditions)
            }) { request throws(S3Error) in
                let numbers = 1...ClientRequest.partCountMax
                guard numbers.contains(message.parts.count), message.parts.allSatisfy({ numbers.contains(Int($0.number)) })
                else {
                    throw .invalid("the part count and each part number must be from 1 to \(numbers.upperBound)")
                }
                let parts = message.parts.map {
                    CompletedPart(
                        number: UInt16($0.number), etag: EntityTag(unquoted: $0.etag).map { .tag($0) } ?? .foreign,
                        checksum: nil)
                }
                let completion = CompleteMultipartUpload(
                    upload: try request.uploadReference(), parts: parts, checksum: nil, expectedSize: nil,
                    conditions: try request.writeConditions())
                if request.dependsOnUpload {
                    _ = try await objects.unfinishedUpload(completion.upload, request)
                }
                try await objects.requireReadableSources(of: [completion.change], request)
                let result = try await engine.write(completion, for: request)
                return RPCPutObjectResponse(result, appliedIndex: appliedIndex)
            })
    }

    func abortMultipartUpload(
        _ message: RPCAbortMultipartUploadRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCAbortMultipartUploadResponse> {
        once(
            message, context, replay: { _ in .with { $0.appliedIndex = appliedIndex } },
            call: UnaryCall(request: { ClientRequest(.abortMultipartUpload, by: $0, of: message.upload) }) {
                request throws(S3Error) in
                let upload = try request.uploadReference()
                try await engine.write(AbortMultipartUpload(upload), for: request)
                return .with { $0.appliedIndex = appliedIndex }
            })
    }

    func listParts(_ message: RPCListPartsRequest, _ context: GRPCContext) -> GRPCReply<RPCListPartsResponse> {
        answer(
            context,
            UnaryCall(request: { caller throws(S3Error) in
                var request = ClientRequest(.listParts, by: caller, of: message.upload)
                request.ask(read: try readOptions(message.read), by: caller)
                return request
            }) { request throws(S3Error) in
                let upload = try request.uploadReference()
                var response = RPCListPartsResponse()
                var next: UInt16? = 0
                while let marker = next {
                    let page = try await request.answering { () async throws(EngineError) in
                        try await engine.listParts(ListParts(upload: upload, partNumberMarker: marker, read: request.read))
                    }
                    response.parts += page.parts.map { RPCPart($0.number, $0.etag, size: $0.size) }
                    next = page.nextPartNumberMarker
                }
                return response
            })
    }

    func listMultipartUploads(
        _ message: RPCListMultipartUploadsRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCListMultipartUploadsResponse> {
        answer(
            context,
            UnaryCall(request: { caller throws(S3Error) in
                ClientRequest(
                    .listMultipartUploads, by: caller, bucket: message.bucket, prefix: message.prefix,
                    read: try readOptions(message.read))
            }) { request throws(S3Error) in
                let marker = UploadID(text: message.startAfter.uploadID)
                guard marker != nil || message.startAfter.uploadID.isEmpty else { throw .invalid("start_after is invalid") }
                let wanted = ListMultipartUploads(
                    bucket: try request.bucketReference(), prefix: Array(message.prefix.utf8),
                    keyMarker: Array(message.startAfter.key.utf8), uploadIDMarker: marker, read: request.read)
                let page = try await request.answering { () async throws(EngineError) in
                    try await engine.listMultipartUploads(wanted)
                }
                return .with {
                    $0.isTruncated = page.next != nil
                    $0.uploads = page.uploads.map { upload in
                        .with {
                            $0.upload = RPCMultipartUpload(upload.uploadID, of: upload.key.description, in: message.bucket)
                            $0.initiatedMs = upload.initiatedMilliseconds
                        }
                    }
                }
            })
    }
}

extension ClientRequest {
    fileprivate init(_ operation: S3Operation, by caller: Caller, of upload: RPCMultipartUpload) {
        self.init(operation, by: caller, bucket: upload.bucket, key: upload.key)
        uploadText = upload.uploadID
    }
}

extension RPCMultipartUpload {
    fileprivate init(_ id: UploadID, of key: String, in bucket: String) {
        self = .with { ($0.bucket, $0.key, $0.uploadID) = (bucket, key, id.text) }
    }
}

extension RPCPart {
    fileprivate init(_ number: UInt16, _ etag: EntityTag, size: UInt64) {
        self = .with { ($0.number, $0.etag, $0.size) = (UInt32(number), etag.unquoted, size) }
    }
}
