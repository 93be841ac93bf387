/// How a handler takes a unary call.
package enum GRPCReply<Response: Sendable>: Sendable {
    /// The response was at hand: the call costs no task.
    case now(Response)
    case failed(GRPCStatus)
    /// How it is taken is decided when the promise is kept that the closure is given: a call that waits costs no task.
    case promised(@Sendable (GRPCReplyPromise<Response>) -> Void)
    /// It is made by a task of the connection's event loop, which is cancelled when nobody waits for it any more. What it throws is as of
    /// `GRPCStatus(thrown:)`: an error that is no status is UNKNOWN to the client.
    case later(@Sendable () async throws -> Response)
}

/// The reply that a handler has promised.
package struct GRPCReplyPromise<Response: Sendable>: Sendable {
    private let deliver: @Sendable (@escaping @Sendable () -> GRPCReply<Response>) -> Void

    package init(_ deliver: @escaping @Sendable (@escaping @Sendable () -> GRPCReply<Response>) -> Void) {
        self.deliver = deliver
    }

    /// To be called once, from any thread, also for a client that has left: until then the call counts as one that is under way. The reply
    /// is made on the connection's event loop.
    package func complete(_ reply: @escaping @Sendable () -> GRPCReply<Response>) {
        deliver(reply)
    }
}

extension GRPCReply {
    /// For a task on the connection's event loop.
    package func response() async throws -> Response {
        switch self {
        case .now(let response): return response
        case .failed(let status): throw status
        case .later(let produce): return try await produce()
        case .promised(let promise):
            let reply: @Sendable () -> GRPCReply<Response> = await withCheckedContinuation { caller in
                promise(GRPCReplyPromise { caller.resume(returning: $0) })
            }
            return try await reply().response()
        }
    }

    package func map<Other: Sendable>(
        _ transform: @escaping @Sendable (Response) throws(GRPCStatus) -> Other
    ) -> GRPCReply<Other> {
        switch self {
        case .now(let response):
            do throws(GRPCStatus) {
                return .now(try transform(response))
            } catch {
                return .failed(error)
            }
        case .failed(let status): return .failed(status)
        case .promised(let promise):
            return .promised { other in
                promise(GRPCReplyPromise { reply in other.complete { reply().map(transform) } })
            }
        case .later(let produce): return .later { try transform(try await produce()) }
        }
    }
}
