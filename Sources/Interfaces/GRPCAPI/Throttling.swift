import Authorization
import Fairness
import GRPCServer
import RequestLog

/// Takes calls through the node's `TenantGate`. Watches and keep-alives never enter it.
extension MetadataService {
    /// Answers a unary call when the gate admits it.
    func throughGate<Response>(
        _ request: ClientRequest, _ context: GRPCContext, _ call: UnaryCall<Response>
    ) -> GRPCReply<Response> {
        guard let gate = authority.gate else { return decide(request, call) }
        let work = request.timedWork(byteCount: call.byteCount)
        if let pass = gate.enter(request.tenant, byteCount: call.byteCount) {
            return decide(request, call).whenAnswered { pass.end(after: $0 ? work : nil) }
        }
        return .promised { [self] promise in
            let wait = context.notes.clock.enter(.share)
            gate.wait(request.tenant, byteCount: call.byteCount, on: context.peer.eventLoop) { pass in
                wait.end()
                promise.complete { [self] in
                    guard let pass else { return .failed(GRPCStatus(S3Error.throttled)) }
                    return decide(request, call).whenAnswered { pass.end(after: $0 ? work : nil) }
                }
            }
        }
    }

    /// Like `permitted`, for a call that streams its response. `body` begins with a `CallTurn`.
    func permittedInTurn<Value>(
        _ request: ClientRequest, _ context: GRPCContext, _ body: (ClientRequest) async throws(S3Error) -> Value
    ) async throws(S3Error) -> Value {
        try await authority.throughGate(of: request.tenant, on: context.peer.eventLoop) { () async throws(S3Error) -> Value in
            try await CallTurn.takeInOperation()
            return try await permitted(request, body)
        }
    }
}

extension GRPCReply {
    /// - Parameter end: is told whether the call succeeded. It may not be called if the client has left.
    fileprivate func whenAnswered(_ end: @escaping @Sendable (Bool) -> Void) -> GRPCReply<Response> {
        switch self {
        case .now: end(true)
        case .failed: end(false)
        case .promised(let begin):
            return .promised { promise in
                begin(GRPCReplyPromise { reply in promise.complete { reply().whenAnswered(end) } })
            }
        case .later(let produce):
            return .later {
                var hasSucceeded = false
                defer { end(hasSucceeded) }
                let response = try await produce()
                hasSucceeded = true
                return response
            }
        }
        return self
    }
}
