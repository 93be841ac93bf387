package import HTTP1Server
import NIOCore
import NIOHTTP1
package import RequestLog
import Synchronization

/// Follows one request to the admin port or the console, and submits its record exactly once. Any thread.
package final class AdminExchange: HTTPResponseObserver {
    package struct Details: Sendable {
        /// Never the client's own text: a path can hold a token.
        package var operation = "Unknown"
        package var user: String?
        package var account: String?
        package var accessKey: String?
        var error: String?
        var isOpenEnded = false
    }

    private static let local = TaskLocal<AdminExchange?>(wrappedValue: nil)

    /// Set inside `run` and `runNow`.
    package static var current: AdminExchange? { local.get() }

    package let notes: RequestNotes
    private let interface: RequestRecord.Interface
    private let address: SocketAddress?
    /// Nil once the record is made, or left to another service.
    private let details = Mutex<Details?>(Details())

    fileprivate init(_ interface: RequestRecord.Interface, from address: SocketAddress?, since: NIODeadline?, hub: RequestHub) {
        self.interface = interface
        self.address = address
        notes = RequestNotes(hub: hub, begin: since ?? .now())
        if let since { notes.waited(.body, since: since) }
    }

    /// The server drops a reply that has not begun when its client leaves.
    deinit { submit(nil, HTTPTransfer()) }

    package func note(_ change: (inout Details) -> Void) {
        details.withLock { details in
            guard var changed = details else { return }
            change(&changed)
            details = changed
        }
    }

    /// Another service answers the request and records it.
    package func handOver() { details.withLock { $0 = nil } }

    package func run<Value>(_ body: () async -> Value) async -> Value {
        await Self.local.withValue(self) { await notes.clock.run { () async -> Value in await body() } }
    }

    package func runNow<Value>(_ body: () -> Value) -> Value { Self.local.withValue(self, operation: body) }

    /// Adds the request's id. The record is made when the response has been sent.
    package func observing(_ response: HTTPResponse) -> HTTPResponse {
        var response = response
        response.headers.add(name: RequestNotes.idHeader, value: notes.id)
        response.observer = self
        if case .streamed(let byteCount, let produce) = response.body {
            response.body = .streamed(byteCount: byteCount) { writer in
                try await Self.local.withValue(self) { try await produce(writer) }
            }
        }
        return response
    }

    package func responseEnded(_ response: HTTPResponse, _ transfer: HTTPTransfer) { submit(response, transfer) }

    fileprivate func submit(_ response: HTTPResponse?, _ transfer: HTTPTransfer) {
        guard let known = details.withLock({ $0.take() }),
            var record = notes.record(
                interface: interface, operation: known.operation, status: Int(response?.status.code ?? 499))
        else { return }
        (record.user, record.account, record.accessKey) = (known.user, known.account, known.accessKey)
        (record.address, record.error, record.isOpenEnded) = (address, known.error, known.isOpenEnded)
        (record.receivedByteCount, record.sentByteCount) = (transfer.receivedByteCount, transfer.sentByteCount)
        record.isBrokenOff = !transfer.isComplete
        notes.hub.submit(record)
    }

    func note(caller: AdminCaller?) {
        // The console has noted more than the ARN.
        note { if $0.user == nil { $0.user = caller?.description } }
    }
}

extension AdminService {
    package func beginExchange(_ request: HTTPRequest, on interface: RequestRecord.Interface) -> AdminExchange {
        AdminExchange(interface, from: request.remoteAddress, since: request.headArrival, hub: requests)
    }

    package func note(_ unserved: HTTPUnservedRequest) { note(unserved, on: .admin) }

    package func note(_ unserved: HTTPUnservedRequest, on interface: RequestRecord.Interface) {
        AdminExchange(interface, from: unserved.remoteAddress, since: unserved.headArrival, hub: requests)
            .submit(unserved.response, unserved.transfer)
    }
}
