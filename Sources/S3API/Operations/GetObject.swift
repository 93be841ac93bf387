import HTTPServer
package import Metadata
package import NIOCore
import NIOHTTP1

extension S3Operations {
    /// GetObject: the bytes of a version, whole or a range of them.
    func getObject(_ request: S3Request) throws(S3Error) -> S3Answer {
        try waiting(request, for: try ObjectRead(request), getObject)
    }

    /// HeadObject: the headers that GetObject would send.
    func headObject(_ request: S3Request) throws(S3Error) -> S3Answer {
        try waiting(request, for: try ObjectRead(request), headObject)
    }

    /// Answers when the state is here that the request asks for.
    private func waiting(
        _ request: S3Request, for read: ObjectRead,
        _ answer: @escaping @Sendable (S3Request, ObjectRead, ReadOptions) throws(S3Error) -> S3Answer
    ) throws(S3Error) -> S3Answer {
        if let moment = request.moment, !request.query.contains("versionId") {
            return .later { [self] () async throws(S3Error) in try await perform(try await findingVersion(request, at: moment))
            }
        }
        let mustWait = try request.answering { () throws(MetadataError) in try engine.mustWait(toRead: request.read) }
        if mustWait { return .afterWaiting { request, options throws(S3Error) in try answer(request, read, options) } }
        return try answer(request, read, request.read)
    }

    private func getObject(_ request: S3Request, _ read: ObjectRead, _ options: ReadOptions) throws(S3Error) -> S3Answer {
        let target = read.target(options)
        let atHand = try request.answering { () throws(MetadataError) in try engine.objectAtHand(target) }
        if let atHand {
            try access.check(atHand.info, for: request)
            try atHand.info.requireBytes()
            return .now(try read.response(to: atHand.info, atHand.bytes))
        }
        return .later { [self] () async throws(S3Error) in
            try await retryingLookup(request.reading(options)) { request throws(S3Error) in
                let found = try await request.answering { () async throws(MetadataError) in
                    try await engine.getObjectReader(read.target(request.read))
                }
                try access.check(found.info, for: request)
                try found.info.requireBytes()
                return try await send(found, read, request)
            }
        }
    }

    private func headObject(_ request: S3Request, _ read: ObjectRead, _ options: ReadOptions) throws(S3Error) -> S3Answer {
        let target = read.target(options)
        let atHand = try request.answering { () throws(MetadataError) in try engine.headAtHand(target) }
        if let atHand {
            try access.check(atHand, for: request)
            return .now(try read.response(to: atHand, nil))
        }
        return .later { [self] () async throws(S3Error) in
            try read.response(to: try await objectInfo(request.reading(options)), nil)
        }
    }

    /// The version that the request names, if the caller may do with it what the request is for.
    /// - Parameter newTags: that it is to get from the request's document.
    package func objectInfo(_ request: S3Request, newTags: [ResourceTag]? = nil) async throws(S3Error) -> ObjectInfo {
        let target = try GetObject(request)
        let info = try await request.answering { () async throws(MetadataError) in try await engine.headObject(target) }
        try access.check(info, for: request, newTags: newTags)
        return info
    }

    /// Looks an object up again, in the newest state, if its body was to be had nowhere: it may have been overwritten or deleted after the
    /// lookup, on a node that did not have the body yet.
    package func retryingLookup<Answer>(
        _ request: S3Request, _ answer: (S3Request) async throws(S3Error) -> Answer
    ) async throws(S3Error) -> Answer {
        var request = request
        for _ in 0..<Self.lookupRetryCount {
            do throws(S3Error) { return try await answer(request) } catch {
                guard error.isUnavailable else { throw error }
                request.read = .linearizable
            }
        }
        return try await answer(request)
    }

    /// Each needs another change of the same object in between.
    private static var lookupRetryCount: Int { 2 }

    private func send(
        _ found: (info: ObjectInfo, body: Engine.BodyReader), _ read: ObjectRead, _ request: S3Request
    ) async throws(S3Error) -> HTTPResponse {
        if let bytes = found.body.inlineBytes { return try read.response(to: found.info, bytes) }
        switch try read.plan(found.info) {
        case .notModified(let headers): return HTTPResponse(status: .notModified, headers: headers)
        case .send(let status, let headers, let range):
            let body = try await Self.body(of: found.body, range: range, request: request)
            return HTTPResponse(status: status, headers: headers, body: body)
        }
    }

    /// The first piece is read before the status line is sent, so that a damaged body is a 500 wherever it can be.
    private static func body(
        of reader: Engine.BodyReader, range: Range<UInt64>, request: S3Request
    ) async throws(S3Error) -> HTTPResponseBody {
        let first = try await request.answering { () async throws(MetadataError) in
            try await reader.next(in: range, at: range.lowerBound, maxByteCount: HTTPResponsePiece.firstByteCountMax)
        }
        if UInt64(first.readableBytes) == range.upperBound - range.lowerBound { return .bytes(first) }
        return .streamed(byteCount: range.upperBound - range.lowerBound) { writer in
            try await send(reader, range: range, first: first, to: writer)
        }
    }

    /// A failure breaks the transfer off: never wrong bytes, never a short object.
    private static func send(
        _ reader: Engine.BodyReader, range: Range<UInt64>, first: ByteBuffer, to writer: any HTTPResponseWriter
    ) async throws {
        var offset = range.lowerBound + UInt64(first.readableBytes)
        var pieceByteCountMax = try await writer.write(first)
        while offset < range.upperBound {
            let piece = try await reader.next(in: range, at: offset, maxByteCount: pieceByteCountMax)
            offset += UInt64(piece.readableBytes)
            pieceByteCountMax = try await writer.write(piece)
        }
    }
}

extension S3Request {
    fileprivate func reading(_ options: ReadOptions) -> S3Request {
        var request = self
        request.read = options
        return request
    }
}

extension ObjectInfo {
    /// - Throws: `InvalidObjectState` for an object whose bytes another store keeps.
    package func requireBytes() throws(S3Error) {
        guard isExternal else { return }
        throw S3Error("InvalidObjectState", .forbidden, "The bytes of the object are kept by another store.")
    }
}

extension ObjectBodyReader {
    /// The next piece of a range.
    /// - Throws: `.corruption` when the body ends before the range does.
    package func next(in range: Range<UInt64>, at offset: UInt64, maxByteCount: Int = HTTPResponsePiece.byteCountMax)
        async throws(MetadataError) -> ByteBuffer
    {
        let count = min(UInt64(maxByteCount), range.upperBound - offset)
        if count == 0 { return ByteBuffer() }
        let piece = try await read(at: offset, maxByteCount: Int(count))
        guard (1...Int(count)).contains(piece.readableBytes) else {
            throw MetadataError(.corruption, "a body is shorter than its record says")
        }
        return piece
    }
}
