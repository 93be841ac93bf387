import AsyncHTTPClient
package import NIOCore
package import NIOHTTP1
import NIOPosix

extension WebClient {
    /// A request and its answer, for one task at a time. If it is released before the answer's end, its connection is closed.
    ///
    /// The library's own timeouts are not used: they also run while it is we who are slow to write or to read.
    package final class Exchange: Sendable {
        private let upload = Handover<ByteBuffer>()
        private let download = Handover<HTTPClientResponsePart>()
        private let task: Task<Void, Never>
        private let seconds: Int64
        private let leaveAddress: @Sendable () -> Void

        /// - Parameter body: nil: it is written piece by piece, if the head announces one.
        init(_ head: HTTPRequestHead, body: ByteBuffer?, connector: Connector, seconds: Int64) throws(WebFailure) {
            var request = HTTPClientRequest(url: try connector.origin.url(head.uri))
            (request.method, request.headers) = (head.method, head.headers)
            if !head.headers.contains(name: "Host") { request.headers.add(name: "Host", value: connector.origin.hostHeader) }
            if let body {
                request.body = .bytes(body)
            } else if let length = head.headers.first(name: "Content-Length").flatMap({ Int64($0) }), length > 0 {
                request.body = .stream(Upload(pieces: upload, byteCountLeft: length), length: .known(length))
            } else {
                upload.refuse(Upload.excess)
            }
            self.seconds = seconds
            let attempt = Connector.Attempt()
            leaveAddress = { connector.leaveAddress(of: attempt) }
            task = Task.detached { [request, upload, download] in await Self.run(request, connector, attempt, upload, download)
            }
        }

        deinit {
            expire()
            download.end()
        }

        /// Returns when the connection has room for the bytes. If it fails, `answer` may still tell why the server refused.
        package func write(_ bytes: ByteBuffer) async throws(WebFailure) {
            guard bytes.readableBytes > 0 else { return }
            let timer = startTimer()
            defer { timer.cancel() }
            try await upload.give(bytes)
        }

        /// Ends the request.
        package func answer() async throws(WebFailure) -> HTTPResponseHead {
            if !upload.isRefusing { upload.end() }
            guard case .head(let head) = try await nextPart() else { preconditionFailure("The answer is asked for once") }
            return head
        }

        /// The next bytes of the answer's body; nil at its end.
        package func read() async throws(WebFailure) -> ByteBuffer? {
            guard case .body(let bytes) = try await nextPart() else { return nil }
            return bytes
        }

        /// Makes what is still to come fail as too late.
        package func expire() {
            task.cancel()
            upload.refuse(WebFailure(.timedOut, mayHaveArrived: true))
        }

        /// - Parameter seconds: nil for the full time of a step, after which the address counts as hanging.
        package func startTimer(seconds: Int64? = nil) -> Scheduled<Void> {
            MultiThreadedEventLoopGroup.singleton.any().scheduleTask(in: .seconds(seconds ?? self.seconds)) { [weak self] in
                guard let self else { return }
                if seconds == nil { self.leaveAddress() }
                self.expire()
            }
        }

        private func nextPart() async throws(WebFailure) -> HTTPClientResponsePart? {
            let timer = startTimer()
            defer { timer.cancel() }
            return try await download.take()
        }

        private static func run(
            _ request: HTTPClientRequest, _ connector: Connector, _ attempt: Connector.Attempt, _ upload: Handover<ByteBuffer>,
            _ download: Handover<HTTPClientResponsePart>
        ) async {
            var failure: WebFailure?
            do {
                let (response, pool) = try await connector.execute(request, attempt)
                defer { withExtendedLifetime(pool) {} }
                // The library sends no more of the body then. To end the upload here would cut off the answer's body.
                if response.status.code >= 300 {
                    upload.refuse(WebFailure(.other("it returned \(response.status.code)"), mayHaveArrived: true))
                }
                try await download.give(
                    .head(HTTPResponseHead(version: response.version, status: response.status, headers: response.headers)))
                for try await bytes in response.body { try await download.give(.body(bytes)) }
            } catch {
                if !(error is RefusedUploadGuard.End) { failure = WebFailure(error, hasConnected: true) }
            }
            upload.end(failure)
            download.end(failure)
        }
    }
}

/// The body of a request as the library asks for it. It ends with its last byte, before a quick server has answered.
private struct Upload: AsyncSequence, AsyncIteratorProtocol, Sendable {
    typealias Element = ByteBuffer

    static let excess = WebFailure(.other("the body is longer than its declared length"), mayHaveArrived: true)

    /// The library queues each piece for an event loop, and learns only there that the socket is full. Behind a busy loop it
    /// would take any amount, so after this much we wait until the loops have caught up.
    private static let queuedByteCountMax = 4 << 20

    let pieces: Handover<ByteBuffer>
    var byteCountLeft: Int64
    var queuedByteCount = 0

    func makeAsyncIterator() -> Self { self }

    @concurrent
    mutating func next() async throws -> ByteBuffer? {
        guard byteCountLeft > 0 else {
            pieces.refuse(Self.excess)
            return nil
        }
        if queuedByteCount >= Self.queuedByteCountMax {
            // It does not tell which loop has the connection.
            for turn in MultiThreadedEventLoopGroup.singleton.makeIterator().map({ $0.submit {} }) { try await turn.get() }
            queuedByteCount = 0
        }
        let bytes = try await pieces.take()
        queuedByteCount += bytes?.readableBytes ?? 0
        byteCountLeft -= Int64(bytes?.readableBytes ?? 0)
        return bytes
    }
}
