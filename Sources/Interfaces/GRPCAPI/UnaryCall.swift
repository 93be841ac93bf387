import Authorization
import GRPCServer
import MetadataState
import SwiftProtobuf

/// A unary call whose operation runs in a task.
struct UnaryCall<Response: Sendable>: Sendable {
    /// Of the body that the call carries.
    var byteCount: UInt64 = 0
    /// What is asked for.
    var request: @Sendable (Caller) throws(S3Error) -> ClientRequest
    /// Performs the request once it is authorized.
    var later: @Sendable (ClientRequest) async throws(S3Error) -> Response
    /// Of a write: rebuilds the response from the replies to an earlier attempt.
    var replay: (@Sendable ([MetadataReply]) throws(S3Error) -> Response)?
}

extension MetadataService {
    /// Takes a call that changes nothing through the stages.
    func answer<Response>(_ context: GRPCContext, _ call: UnaryCall<Response>) -> GRPCReply<Response> {
        .later { [self] in
            try await GRPCExchange(.other(byteCount: call.byteCount, call.request), context, of: self).response(to: call)
        }
    }

    /// Takes a write through the stages, unless an earlier attempt has made it. Only a retry has to look for that first.
    func once<Response>(
        _ message: some Message, _ context: GRPCContext,
        replay: @escaping @Sendable ([MetadataReply]) throws(S3Error) -> Response, call: UnaryCall<Response>
    ) -> GRPCReply<Response> {
        let id: RequestID?
        do throws(S3Error) { id = try requestID(context) } catch { return .failed(GRPCStatus(error)) }
        guard let id, id.number > 0 else {
            var first = call
            first.replay = replay
            first.request = { caller throws(S3Error) in
                var caller = caller
                caller.attempt = try id?.attempt(at: message, by: caller)
                return try call.request(caller)
            }
            return answer(context, first)
        }
        return .later { [self] in
            do throws(S3Error) {
                return try await once(message, context, byteCount: call.byteCount, replay: replay) { caller throws(S3Error) in
                    try await permitted(try call.request(caller), call.later)
                }
            } catch { throw GRPCStatus(error) }
        }
    }

    /// Does what the request is for if its caller may, and decides that again if users or policies change meanwhile.
    func permitted<Value>(
        _ request: ClientRequest, _ body: (ClientRequest) async throws(S3Error) -> Value
    ) async throws(S3Error) -> Value {
        let request = request.right == nil ? try await access.admitted(request) : request
        do throws(S3Error) { return try await access.repeating(request, body) } catch {
            throw access.disclosing(error, to: request)
        }
    }

    /// Like `permitted`, for a call that streams its response. `body` begins with a `CallTurn`. Watches and keep-alives never
    /// enter the gate.
    func permittedInTurn<Value>(
        _ request: ClientRequest, _ context: GRPCContext, _ body: (ClientRequest) async throws(S3Error) -> Value
    ) async throws(S3Error) -> Value {
        try await authority.throughGate(of: request.tenant, on: context.peer.eventLoop) { () async throws(S3Error) -> Value in
            try await CallTurn.takeInOperation()
            return try await permitted(request, body)
        }
    }
}
