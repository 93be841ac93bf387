import NIOCore
import NIOHTTP1

extension HTTPConnection {
    /// Nothing more of the response will be written.
    func report(_ response: HTTPResponse, isComplete: Bool) {
        guard let observer = response.observer else { return }
        let transfer = transferSoFar(isComplete: isComplete && phase != .closed)
        if transfer.isComplete, input.unsentByteCount > 0 { return reportOnceSent(response, transfer) }
        observer.responseEnded(response, transfer)
    }

    @inline(never)
    private func reportOnceSent(_ response: HTTPResponse, _ transfer: HTTPTransfer) {
        input.lastCountedWrite?.whenComplete { result in
            var transfer = transfer
            if case .failure = result { transfer.isComplete = false }
            response.observer?.responseEnded(response, transfer)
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
