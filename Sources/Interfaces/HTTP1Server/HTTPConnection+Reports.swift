import NIOCore
import NIOHTTP1

extension HTTPConnection {
    /// Nothing more of the response will be written.
    func report(_ response: HTTPResponse, isComplete: Bool) {
        guard let observer = response.observer else { return }
        let transfer = transferSoFar(isComplete: isComplete && phase != .closed)
        if transfer.isComplete, input.unsentByteCount > 0, isDownload { return reportOnceSent(response, transfer) }
        observer.responseEnded(response, transfer)
    }

    /// An observer keeps its request, which no budget counts after the response. So it may wait for the client only if the request
    /// has no body, and if few such responses fit into the write buffer.
    private var isDownload: Bool { receivedBodyByteCount == 0 && sentBodyByteCount >= 32 << 10 }

    @inline(never)
    private func reportOnceSent(_ response: HTTPResponse, _ transfer: HTTPTransfer) {
        var head = response
        // A producer keeps its reader and that reader's buffers.
        head.body = .none
        input.lastCountedWrite?.whenComplete { [head, start = NIODeadline.now()] result in
            var transfer = transfer
            transfer.sendingSince = start
            if case .failure = result { transfer.isComplete = false }
            head.observer?.responseEnded(head, transfer)
        }
    }

    func reportUnserved(_ head: HTTPRequestHead?, violation: HTTPProtocolViolation? = nil, response: HTTPResponse? = nil) {
        let pending = pendingHead.map {
            HTTPRequestHead(version: .http1_1, method: $0.method, uri: $0.target, headers: $0.headers)
        }
        receivedBodyByteCount = UInt64(pendingBody.readableBytes)
        sentBodyByteCount = 0
        if case .bytes(let body)? = response?.body { sentBodyByteCount = UInt64(body.readableBytes) }
        server.handler.note(
            HTTPUnservedRequest(
                head: head ?? pending, remoteAddress: remoteAddress, headArrival: headArrival, violation: violation,
                response: response, transfer: transferSoFar(isComplete: response != nil), eventLoop: loop.eventLoop))
    }

    private func transferSoFar(isComplete: Bool) -> HTTPTransfer {
        HTTPTransfer(receivedByteCount: receivedBodyByteCount, sentByteCount: sentBodyByteCount, isComplete: isComplete)
    }
}
