package import NIOCore
package import NIOHTTP1

/// How much of a request's body and of its response's body went over the connection.
package struct HTTPTransfer: Sendable {
    package var receivedByteCount: UInt64
    /// If the response broke off, this includes what was still in buffers on the way.
    package var sentByteCount: UInt64
    /// The whole response was sent.
    package var isComplete: Bool

    package init(receivedByteCount: UInt64 = 0, sentByteCount: UInt64 = 0, isComplete: Bool = false) {
        (self.receivedByteCount, self.sentByteCount, self.isComplete) = (receivedByteCount, sentByteCount, isComplete)
    }
}

package protocol HTTPResponseObserver: AnyObject, Sendable {
    /// Called once on the connection's event loop: after the last byte, when the response breaks off, or if the client has left.
    func responseEnded(_ response: HTTPResponse, _ transfer: HTTPTransfer)
}

/// A request that never reached its handler, because the server refused it or its client left.
package struct HTTPUnservedRequest: Sendable {
    /// Nil: no complete head has arrived.
    package var head: HTTPRequestHead?
    package var remoteAddress: SocketAddress?
    /// See `HTTPRequest.headArrival`.
    package var headArrival: NIODeadline?
    package var violation: HTTPProtocolViolation?
    /// Nil: the client has left.
    package var response: HTTPResponse?
    package var transfer: HTTPTransfer
}

extension HTTPRequestHandler {
    package func note(_ unserved: HTTPUnservedRequest) {}
}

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
                response: response, transfer: transferSoFar(isComplete: response != nil)))
    }

    private func transferSoFar(isComplete: Bool) -> HTTPTransfer {
        HTTPTransfer(receivedByteCount: receivedBodyByteCount, sentByteCount: sentBodyByteCount, isComplete: isComplete)
    }
}
