import HTTP1Server
import NIOCore
import Synchronization

/// Notes when a body has arrived. The time that a client takes to send it says nothing about the server's load.
final class TimedBodyStream: HTTPBodyStream {
    private let source: any HTTPBodyStream
    private let arrival = Mutex(NIODeadline.now())

    init(_ source: any HTTPBodyStream) { self.source = source }

    var lastArrival: NIODeadline { arrival.withLock { $0 } }

    func next() async throws(HTTPBodyError) -> ByteBuffer? {
        defer { arrival.withLock { $0 = .now() } }
        return try await source.next()
    }

    func reserve(_ byteCount: Int) async throws(HTTPBodyError) { try await source.reserve(byteCount) }
}
