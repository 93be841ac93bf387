import FoundationEssentials
import GRPCServer
import HTTPServer
import Metadata
import NIOCore
import NIOHTTP1
import S3API
import SwiftProtobuf

// Objects of any size.
extension MetadataService {
    func uploadObject(
        _ messages: GRPCRequestReader<RPCUploadObjectRequest>, _ context: GRPCContext
    ) async throws(GRPCStatus) -> RPCPutObjectResponse {
        guard case .object(let object)? = try await messages.next()?.part else {
            throw GRPCStatus(S3Error.invalid("the first message must have the object"))
        }
        do throws(S3Error) {
            let request = try await admitted(
                try S3Request(putting: object, by: try await newestCaller(context)), body: messages
            ) {
                if case .data(let data)? = $0.part { data } else { nil }
            }
            let result = try await s3.operations.storeObject(request, in: try request.bucketReference())
            return RPCPutObjectResponse(result, appliedIndex: appliedIndex)
        } catch { throw GRPCStatus(error) }
    }

    /// The request with the rest of the messages as its body, which is not read if the caller is refused.
    /// - Parameter data: of a message; nil: it has something else.
    func admitted<Request>(
        _ request: S3Request, body messages: GRPCRequestReader<Request>, _ data: @escaping @Sendable (Request) -> Data?
    ) async throws(S3Error) -> S3Request {
        var request = request
        request.admit(try await access.decide(request))
        let plan = try BodyPlan(
            operation: request.operation, contentLength: nil, headers: ["transfer-encoding": "chunked"],
            signature: VerifiedSignature(identity: request.identity, payloadHash: .unsigned), limits: s3.configuration.limits)
        request.body = .streamed(
            VerifiedBodyStream(
                source: UploadedBody(messages: messages, data: data), plan: plan, hashing: s3.operations.hashing,
                eventLoop: request.eventLoop))
        return request
    }

    func downloadObject(
        _ message: RPCDownloadObjectRequest, _ context: GRPCContext, _ writer: GRPCResponseWriter<RPCDownloadObjectResponse>
    ) async throws(GRPCStatus) {
        let download: Download<Engine.BodyReader>
        do throws(S3Error) {
            let request = try S3Request(
                .getObject, by: try await newestCaller(context), bucket: message.bucket, key: message.key,
                versionID: message.versionID, read: try ReadOptions(message.read)
            ).asOf(message.hasAsOf ? message.asOf : nil)
            download = try await permitted(request) { request throws(S3Error) in
                let request = try await s3.operations.lookingBack(request)
                return try await s3.operations.retryingLookup(request) { request throws(S3Error) in
                    let (info, body) = try await open(request)
                    try info.requireBytes()
                    return try await Download(info, body, message, request)
                }
            }
        } catch { throw GRPCStatus(error) }
        try await writer.write(.with { $0.object = download.object })
        var (piece, offset) = (download.first, download.range.lowerBound)
        while piece.readableBytes > 0 {
            try await writer.write(.with { $0.data = Data(piece) })
            offset += UInt64(piece.readableBytes)
            do throws(MetadataError) {
                piece = try await download.body.next(in: download.range, at: offset, maxByteCount: Self.pieceByteCountMax)
            } catch { throw GRPCStatus(S3Error(error)) }
        }
    }

    /// Clients take messages of 4 MiB, unless they are told to take more.
    fileprivate static var pieceByteCountMax: Int { 256 << 10 }
}

/// A part of a version's bytes, of which the first are read: a body that is to be had nowhere is looked up again before anything is sent.
private struct Download<Body: ObjectBodyReader>: Sendable {
    let object: RPCObject
    let body: Body
    let range: Range<UInt64>
    let first: ByteBuffer

    /// - Throws: `InvalidRange`.
    init(
        _ info: ObjectInfo, _ body: Body, _ message: RPCDownloadObjectRequest, _ request: S3Request
    ) async throws(S3Error) {
        guard message.offset <= info.size else {
            throw S3Error("InvalidRange", .rangeNotSatisfiable, "The offset is beyond the object's \(info.size) bytes.")
        }
        let rest = info.size - message.offset
        let range = message.offset..<message.offset + (message.length == 0 ? rest : min(message.length, rest))
        object = RPCObject(info, request)
        self.body = body
        self.range = range
        first = try await request.answering { () async throws(MetadataError) in
            try await body.next(in: range, at: range.lowerBound, maxByteCount: HTTPResponsePiece.firstByteCountMax)
        }
    }
}

/// The data of an upload, as the body of a request.
private struct UploadedBody<Request: Message>: HTTPBodyStream {
    let messages: GRPCRequestReader<Request>
    let data: @Sendable (Request) -> Data?

    func next() async throws(HTTPBodyError) -> ByteBuffer? {
        let message: Request?
        do throws(GRPCStatus) { message = try await messages.next() } catch { throw .connectionClosed }
        guard let message else { return nil }
        guard let data = data(message) else { throw .malformed }
        return ByteBuffer(bytes: data)
    }

    /// What waits of a stream is bounded by its window.
    func reserve(_ byteCount: Int) async throws(HTTPBodyError) {}
}
