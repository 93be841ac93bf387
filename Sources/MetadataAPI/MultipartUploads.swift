import GRPCServer
import Metadata
import NIOHTTP1
import S3API
import SwiftProtobuf

extension MetadataService {
    func createMultipartUpload(
        _ message: RPCCreateMultipartUploadRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCCreateMultipartUploadResponse> {
        answer(
            context,
            UnaryCall(request: { caller throws(S3Error) in
                let headers = try HTTPHeaders(RPCObjectToPut.with { $0.attributes = message.attributes })
                return S3Request(.createMultipartUpload, by: caller, bucket: message.bucket, key: message.key, headers: headers)
            }) { request throws(S3Error) in
                let id = try await s3.operations.startUpload(request)
                return .with {
                    $0.upload = RPCMultipartUpload(id, of: message.key, in: message.bucket)
                    $0.appliedIndex = appliedIndex
                }
            })
    }

    func uploadPart(
        _ messages: GRPCRequestReader<RPCUploadPartRequest>, _ context: GRPCContext
    ) async throws(GRPCStatus) -> RPCUploadPartResponse {
        guard case .target(let target)? = try await messages.next()?.part else {
            throw GRPCStatus(S3Error.invalid("the first message must have the target"))
        }
        do throws(S3Error) {
            let head = S3Request(
                .uploadPart, by: try await newestCaller(context), of: target.upload, query: [("partNumber", "\(target.number)")]
            )
            let request = try await admitted(head, body: messages) { if case .data(let data)? = $0.part { data } else { nil } }
            let part = try await s3.operations.storePart(request).part
            return .with {
                $0.part = RPCPart(part.number, part.etag, size: part.size)
                $0.appliedIndex = appliedIndex
            }
        } catch { throw GRPCStatus(error) }
    }

    func completeMultipartUpload(
        _ message: RPCCompleteMultipartUploadRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCPutObjectResponse> {
        answer(
            context,
            UnaryCall(request: { caller throws(S3Error) in
                var request = S3Request(.completeMultipartUpload, by: caller, of: message.upload)
                try request.headers.add(message.conditions)
                return request
            }) { request throws(S3Error) in
                let numbers = 1...CompletionList.partCountMax
                guard numbers.contains(message.parts.count), message.parts.allSatisfy({ numbers.contains(Int($0.number)) })
                else {
                    throw .invalid("an object has 1 to \(numbers.upperBound) parts, with such numbers")
                }
                let parts = message.parts.map {
                    CompletedPart(
                        number: UInt16($0.number), etag: ETag(unquoted: $0.etag).map { .tag($0) } ?? .foreign, checksum: nil)
                }
                let result = try await s3.operations.complete(try request.uploadReference(), of: parts, request)
                return RPCPutObjectResponse(result, appliedIndex: appliedIndex)
            })
    }

    func abortMultipartUpload(
        _ message: RPCAbortMultipartUploadRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCAbortMultipartUploadResponse> {
        answer(
            context,
            UnaryCall(request: { S3Request(.abortMultipartUpload, by: $0, of: message.upload) }) { request throws(S3Error) in
                _ = try await s3.operations.abortMultipartUpload(request)
                return .with { $0.appliedIndex = appliedIndex }
            })
    }

    func listParts(_ message: RPCListPartsRequest, _ context: GRPCContext) -> GRPCReply<RPCListPartsResponse> {
        answer(
            context,
            UnaryCall(request: { caller throws(S3Error) in
                var request = S3Request(.listParts, by: caller, of: message.upload)
                request.read = try ReadOptions(message.read)
                return request
            }) { request throws(S3Error) in
                let upload = try request.uploadReference()
                var response = RPCListPartsResponse()
                var next: UInt16? = 0
                while let marker = next {
                    let page = try await request.answering { () async throws(MetadataError) in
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
                S3Request(
                    .listMultipartUploads, by: caller, bucket: message.bucket, query: [("prefix", message.prefix)],
                    read: try ReadOptions(message.read))
            }) { request throws(S3Error) in
                let marker = UploadID(text: message.startAfter.uploadID)
                guard marker != nil || message.startAfter.uploadID.isEmpty else { throw .invalid("start_after is no upload") }
                let wanted = ListMultipartUploads(
                    bucket: try request.bucketReference(), prefix: Array(message.prefix.utf8),
                    keyMarker: Array(message.startAfter.key.utf8), uploadIDMarker: marker, read: request.read)
                let page = try await request.answering { () async throws(MetadataError) in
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

extension S3Request {
    fileprivate init(_ operation: S3Operation, by caller: Caller, of upload: RPCMultipartUpload, query: [(String, String)] = [])
    {
        self.init(operation, by: caller, bucket: upload.bucket, key: upload.key, query: query + [("uploadId", upload.uploadID)])
    }
}

extension RPCMultipartUpload {
    fileprivate init(_ id: UploadID, of key: String, in bucket: String) {
        self = .with { ($0.bucket, $0.key, $0.uploadID) = (bucket, key, id.text) }
    }
}

extension RPCPart {
    fileprivate init(_ number: UInt16, _ etag: ETag, size: UInt64) {
        self = .with { ($0.number, $0.etag, $0.size) = (UInt32(number), etag.unquoted, size) }
    }
}
