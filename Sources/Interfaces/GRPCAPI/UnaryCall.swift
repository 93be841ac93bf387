import Authorization
import Engines
import GRPCServer
import MetadataState
import RequestLog

/// How a unary call is answered.
struct UnaryCall<Response: Sendable>: Sendable {
    enum AtHand: Sendable {
        case now(Response)
        /// The engine calls back.
        case promised(@Sendable (@escaping @Sendable (Result<Response, S3Error>) -> Void) -> Void)
        /// The state that the request asks for is not known to be here. When it is, the call is answered anew.
        case afterWaiting
        /// It takes a task.
        case later
    }

    /// Of the body that the call carries.
    var byteCount: UInt64 = 0
    /// What is asked for.
    var request: @Sendable (Caller) throws(S3Error) -> ClientRequest
    var later: @Sendable (ClientRequest) async throws(S3Error) -> Response
    /// Answers without a task, on the event loop.
    var atHand: @Sendable (ClientRequest) throws(S3Error) -> AtHand = { _ in .later }
    /// May turn a failure into a response (`once`).
    var recover: (@Sendable (S3Error) async throws(S3Error) -> Response)?
    /// Set when the call is answered.
    var notes: RequestNotes?
}

extension UnaryCall {
    fileprivate func response(after error: S3Error) async throws(GRPCStatus) -> Response {
        guard let recover else { throw GRPCStatus(error) }
        do throws(S3Error) { return try await recover(error) } catch { throw GRPCStatus(error) }
    }
}

extension MetadataService {
    /// Finds out who calls and whether they may do it, and does it.
    func answer<Response>(_ context: GRPCContext, _ call: UnaryCall<Response>) -> GRPCReply<Response> {
        do throws(S3Error) { return answer(try caller(context), call) } catch {
            guard error.isUnknownCredential || error.isColdCaller else { return .failed(GRPCStatus(error)) }
        }
        return .promised { [self] promise in
            Task {
                do throws(S3Error) {
                    let caller = try await context.notes.clock.run { () async throws(S3Error) -> Caller in
                        try await newestCaller(context)
                    }
                    promise.complete { [self] in answer(caller, call) }
                } catch { promise.complete { .failed(GRPCStatus(error)) } }
            }
        }
    }

    func answer<Response>(_ caller: Caller, _ call: UnaryCall<Response>) -> GRPCReply<Response> {
        var call = call
        call.notes = caller.context.notes
        do throws(S3Error) { return throughGate(try call.request(caller), caller.context, call) } catch {
            return .failed(GRPCStatus(error))
        }
    }

    func decide<Response>(_ request: ClientRequest, _ call: UnaryCall<Response>) -> GRPCReply<Response> {
        var request = request
        guard let right = access.rightAtHand(of: request) else { return later(request, call) }
        request.admit(right)
        return answer(request, call)
    }

    private func answer<Response>(_ request: ClientRequest, _ call: UnaryCall<Response>) -> GRPCReply<Response> {
        let atHand: UnaryCall<Response>.AtHand
        do throws(S3Error) { atHand = try call.atHand(request) } catch { return reply(.failure(error), to: request, call) }
        switch atHand {
        case .now(let response): return .now(response)
        case .promised(let begin):
            return .promised { [self] promise in
                begin { result in
                    noteAnswer(to: call)
                    promise.complete { [self] in reply(result, to: request, call) }
                }
            }
        case .afterWaiting:
            return .promised { [self] promise in
                engine.awaitRead(request.read) { result in
                    noteAnswer(to: call)
                    promise.complete { [self] in
                        switch result {
                        case .success(let read):
                            var request = request
                            request.read = read
                            return answer(request, call)
                        case .failure(let error): return .failed(GRPCStatus(S3Error(error, for: request)))
                        }
                    }
                }
            }
        case .later: return later(request, call)
        }
    }

    /// For the engine's callback, before any hop.
    private func noteAnswer<Response>(to call: UnaryCall<Response>) {
        let answer = engine.answer
        call.notes?.withFacts { $0.timing.answered(answer) }
    }

    private func reply<Response>(
        _ answered: Result<Response, S3Error>, to request: ClientRequest, _ call: UnaryCall<Response>
    ) -> GRPCReply<Response> {
        switch answered {
        case .success(let response): return .now(response)
        case .failure(.accessChanged):
            var request = request
            request.right = nil
            return later(request, call)
        case .failure(let error):
            let error = access.disclosing(error, to: request)
            return call.recover == nil ? .failed(GRPCStatus(error)) : .later { try await call.response(after: error) }
        }
    }

    private func later<Response>(_ request: ClientRequest, _ call: UnaryCall<Response>) -> GRPCReply<Response> {
        .later { [self] in
            do throws(S3Error) { return try await permitted(request, call.later) } catch {
                return try await call.response(after: error)
            }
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
}
