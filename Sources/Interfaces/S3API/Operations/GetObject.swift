import Authorization
import Crypto
import Encryption
import Engines
import Fairness
import HTTP1Server
import MetadataState
import NIOCore
import NIOHTTP1
import SharedOperations
import Synchronization

extension S3Operations {
    typealias Plaintext = PlaintextReader<Engine.BodyReader>

    /// GetObject and HeadObject, which answer when the state is here that the request asks for.
    func readObject(_ request: S3Request) throws(S3Error) -> S3Answer {
        let read = try ObjectRead(request)
        if case .some = request.facts.moment, case nil = request.facts.versionText {
            return .later { [self] () async throws(S3Error) in
                try await perform(request.with(try await objects.lookingBack(request.facts)))
            }
        }
        let mustWait = try request.answering { () throws(EngineError) in try engine.mustWait(toRead: request.read) }
        return mustWait ? .afterWaiting(read) : try readObject(request, read, request.read)
    }

    /// - Parameter options: of a read that no longer has to wait.
    func readObject(_ request: S3Request, _ read: ObjectRead, _ options: ReadOptions) throws(S3Error) -> S3Answer {
        request.operation == .headObject ? try headObject(request, read, options) : try getObject(request, read, options)
    }

    /// The bytes of a version, whole or a range of them.
    private func getObject(_ request: S3Request, _ read: ObjectRead, _ options: ReadOptions) throws(S3Error) -> S3Answer {
        let (target, key) = (read.target(options), try readingKey(request))
        if var (info, bytes) = try request.answering({ () throws(EngineError) in try engine.objectAtHand(target) }) {
            try access.check(info, for: request.facts)
            try info.requireBytes()
            if !info.isEncrypted, case nil = key { return .now(try response(read, info, bytes, request)) }
            if let encryption = info.protection?.encryption,
                let cipher = try objects.cipherAtHand(for: encryption, customerKey: key)
            {
                bytes = try request.answering { () throws(EngineError) in try cipher.open(bytes, of: info) }
                if read.wantsChecksum, let checksum = cipher.checksum { info.checksum = checksum }
                return .now(try response(read, info, bytes, request))
            }
        }
        return .later { [self] () async throws(S3Error) in
            try await objects.retryingLookup(request.facts.reading(options)) { facts throws(S3Error) in
                let found = try await facts.answering { () async throws(EngineError) in
                    try await openKeepingRecord(read.target(facts.read))
                }
                try access.check(found.info, for: facts)
                try found.info.requireBytes()
                var response = try await send(try await objects.decrypting(found, customerKey: key), read, facts)
                try describe(found.info, request, in: &response)
                return response
            }
        }
    }

    /// Opens a version once there is room for its record, which stays in memory until the last byte is read.
    /// - Parameter isCopied: the pieces need room too, since no connection counts them.
    func openKeepingRecord(_ target: GetObject, isCopied: Bool = false) async throws(EngineError) -> (
        info: ObjectInfo, body: Engine.BodyReader
    ) {
        try await KeptMemory.keep(ifCancelled: EngineError(.unavailable, "the request was cancelled")) {
            () async throws(EngineError) -> (info: ObjectInfo, body: Engine.BodyReader) in
            try await engine.getObjectReader(target)
        } byteCount: { found in
            let record = found.info.largeRecordByteCount
            guard isCopied else { return record.map { $0 + KeptMemory.transferByteCount } ?? 0 }
            return (record ?? 0) + min(Int(clamping: found.info.size), 3 * KeptMemory.transferByteCount)
        }
    }

    /// The headers that GetObject would send.
    private func headObject(_ request: S3Request, _ read: ObjectRead, _ options: ReadOptions) throws(S3Error) -> S3Answer {
        let (target, key) = (read.target(options), try readingKey(request))
        let atHand = try request.answering { () throws(EngineError) in try engine.headAtHand(target) }
        if let atHand, !(atHand.isEncrypted && read.wantsChecksum) {
            try access.check(atHand, for: request.facts)
            try objects.customerCipher(for: atHand.protection?.encryption, key: key)
            return .now(try response(read, atHand, nil, request))
        }
        return .later { [self] () async throws(S3Error) in
            let info = try await objects.objectInfo(request.facts.reading(options))
            return try response(
                read, try await objects.describing(info, customerKey: key, withChecksum: read.wantsChecksum), nil, request)
        }
    }

    private func response(
        _ read: ObjectRead, _ info: ObjectInfo, _ bytes: ByteBuffer?, _ request: borrowing S3Request
    ) throws(S3Error) -> HTTPResponse {
        var response = try read.response(to: info, bytes)
        try describe(info, request, in: &response)
        return response
    }

    private func send(
        _ found: (info: ObjectInfo, body: Plaintext), _ read: ObjectRead, _ request: ClientRequest
    ) async throws(S3Error) -> HTTPResponse {
        if let bytes = found.body.inlineBytes { return try read.response(to: found.info, bytes) }
        switch try read.plan(found.info) {
        case .notModified(let headers): return HTTPResponse(status: .notModified, headers: headers)
        case .send(let status, let headers, let range):
            let body = try await self.body(of: found.body, range: range, request: request)
            return HTTPResponse(status: status, headers: headers, body: body)
        }
    }

    /// The first piece is read before the status line is sent, so that a damaged body is a 500 wherever it can be.
    private func body(
        of reader: Plaintext, range: Range<UInt64>, request: ClientRequest
    ) async throws(S3Error) -> HTTPResponseBody {
        let first = try await request.answering { () async throws(EngineError) in
            try await nextPiece(
                of: reader, in: range, at: range.lowerBound, HTTPResponsePiece.firstByteCountMax, for: request.identity,
                in: request.bucket)
        }
        if UInt64(first.readableBytes) == range.upperBound - range.lowerBound { return .bytes(first) }
        let unsent = FirstPiece(first)
        return .streamed(byteCount: range.upperBound - range.lowerBound) {
            [self, identity = request.identity, bucket = request.bucket] writer in
            try await send(reader, range: range, first: unsent, to: writer, for: identity, in: bucket)
        }
    }

    private func nextPiece(
        of reader: Plaintext, in range: Range<UInt64>, at offset: UInt64, _ byteCountMax: Int, for identity: S3Identity,
        in bucket: String
    ) async throws(EngineError) -> ByteBuffer {
        let turn = await objects.line(of: identity, bucket: bucket)?.take()
        defer { turn?.end() }
        return try await reader.next(in: range, at: offset, maxByteCount: byteCountMax)
    }

    /// A failure breaks the transfer off: never wrong bytes, never a short object.
    private func send(
        _ reader: Plaintext, range: Range<UInt64>, first: FirstPiece, to writer: any HTTPResponseWriter,
        for identity: S3Identity, in bucket: String
    ) async throws {
        var offset = range.lowerBound + UInt64(first.byteCount)
        var pieceByteCountMax = try await writer.write(first.take())
        while offset < range.upperBound {
            try await access.credentials.requireValid(identity)
            let piece = try await nextPiece(of: reader, in: range, at: offset, pieceByteCountMax, for: identity, in: bucket)
            offset += UInt64(piece.readableBytes)
            pieceByteCountMax = try await writer.write(consume piece)
        }
    }
}

/// The response refers to this until its last byte has been sent, but the bytes are freed as soon as they have left.
private final class FirstPiece: Sendable {
    let byteCount: Int
    private let bytes: Mutex<ByteBuffer>

    init(_ bytes: ByteBuffer) {
        byteCount = bytes.readableBytes
        self.bytes = Mutex(bytes)
    }

    func take() -> ByteBuffer { bytes.withLock { exchange(&$0, with: ByteBuffer()) } }
}

extension ClientRequest {
    fileprivate func reading(_ options: ReadOptions) -> ClientRequest {
        var request = self
        request.read = options
        return request
    }
}
