package import NIOCore
package import NIOHTTP1

/// How much of a request's body and of its response's body went over the connection.
package struct HTTPTransfer: Sendable {
    package var receivedByteCount: UInt64
    /// If the response broke off, this includes what was still in buffers on the way.
    package var sentByteCount: UInt64
    /// The whole response was sent.
    package var isComplete: Bool
    /// Since when the finished response has waited for the client to read it.
    package var sendingSince: NIODeadline?

    package init(receivedByteCount: UInt64 = 0, sentByteCount: UInt64 = 0, isComplete: Bool = false) {
        (self.receivedByteCount, self.sentByteCount, self.isComplete) = (receivedByteCount, sentByteCount, isComplete)
    }
}

package protocol HTTPResponseObserver: AnyObject, Sendable {
    /// Called once on the connection's event loop: after the last byte, when the response breaks off, or if the client has left.
    /// The response may come without its body.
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
    package var eventLoop: any EventLoop
}

extension HTTPRequestHandler {
    package func note(_ unserved: HTTPUnservedRequest) {}
}
