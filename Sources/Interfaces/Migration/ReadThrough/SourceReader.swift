import Engines
import HTTP1Server
import Logging
import MetadataState
import NIOCore
import RequestLog
import S3Requests

/// An object at the source, for a client.
actor SourceReader: ObjectBodyReader {
    /// Of one request to the source, which a slow client keeps open.
    private static let windowByteCountMax: UInt64 = 64 << 20

    private let object: SourceObject
    private let logger: Logger
    private var window: SourceBytes?
    private var pending = ByteBuffer()
    /// Where `pending` begins.
    private var position: UInt64 = 0

    init(_ object: SourceObject, logger: Logger) {
        self.object = object
        self.logger = logger
    }

    nonisolated var inlineBytes: ByteBuffer? { nil }

    func read(at offset: UInt64, maxByteCount: Int) async throws(EngineError) -> ByteBuffer {
        guard offset < object.size else { return ByteBuffer() }
        if offset != position { (window, pending, position) = (nil, ByteBuffer(), offset) }
        let waiting = Phase.outsideStore.enter()
        defer { waiting.end() }
        do {
            while pending.readableBytes == 0 {
                if let bytes = try await window?.next() {
                    pending = bytes
                    continue
                }
                // Where the client's range ends is not known here: the longer it reads, the more is asked for.
                var count = max(UInt64(maxByteCount), min(8 * (window?.byteCount ?? 0), Self.windowByteCountMax))
                // A window that outlasts this read keeps a connection to the source, with its buffers. Without room for
                // those, each read is a request of its own.
                if min(count, object.size - offset) > UInt64(maxByteCount),
                    KeptMemory.current.get()?.reserveAtOnce(KeptMemory.transferByteCount) == false
                {
                    count = UInt64(maxByteCount)
                }
                count = min(count, object.size - offset)
                window = try await object.bytes(offset..<offset + count, checks: .init(computesMD5: false))
                // Such a request must not outlast this read either.
                while count <= maxByteCount, pending.readableBytes < count, let bytes = try await window?.next() {
                    pending.writeImmutableBuffer(bytes)
                }
            }
        } catch { throw EngineError(readingThrough: error, logger) }
        let bytes = pending.readSlice(length: min(maxByteCount, pending.readableBytes)) ?? ByteBuffer()
        position += UInt64(bytes.readableBytes)
        // Otherwise the next answer would be appended to all that has been read.
        if pending.readableBytes == 0 { pending = ByteBuffer() }
        return bytes
    }
}

extension EngineError {
    /// Whatever is wrong with the source, it is never "not found".
    init(readingThrough error: any Error, _ logger: Logger) {
        guard let failure = error as? MigrationError else {
            self = error as? EngineError ?? EngineError(.unavailable)
            return
        }
        // The source's own message may have a key in it.
        let reason = failure.status == 0 ? failure.description : "it returned \(failure.status) \(failure.code)"
        logger.warning("The source of a read-through bucket has failed", metadata: ["reason": "\(reason)"])
        let isLasting = failure.kind == .unusable || failure.code == "InvalidRequest"
        self.init(isLasting ? .limitExceeded : .unavailable, "It cannot be fetched from the previous server: \(reason)")
    }
}
