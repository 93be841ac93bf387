import Authorization
import Engines
import Fairness
import GRPCServer
import MetadataState
import NIOCore
import RequestLog
import SharedOperations
import SwiftProtobuf

/// One unary call or upload, from its decoded message to its response. `Stages` leads it from step to step.
///
/// `@unchecked Sendable`: a call takes one step at a time, and each hands over to the next through a task or the event loop.
final class GRPCExchange<Engine: ObjectEngine>: StagedRequest, @unchecked Sendable {
    enum Call {
        /// These two need no task while the object is small and at hand. The put is a first attempt.
        case put(RPCPutObjectRequest, RequestID?)
        case get(RPCGetObjectRequest)
        /// See `UnaryCall`.
        case other(byteCount: UInt64, @Sendable (Caller) throws(S3Error) -> ClientRequest)
        /// A write whose task says what it asks for: a transaction has many requests, and a retry may need none. See `once`.
        case write(byteCount: UInt64, work: TimedWork?, @Sendable (Caller) throws(S3Error) -> RequestAttempt?)
    }

    enum Reply {
        case response(GRPCEncodedMessage)
        indirect case refusal(S3Error)
        case wait(RequestWait)
        /// A task performs the call, or finds out whether a write that has failed is a duplicate.
        indirect case task(after: S3Error?)
    }

    private let call: Call
    private let context: GRPCContext
    private let service: MetadataService<Engine>
    var progress = RequestProgress()
    /// Nil until the call is authenticated.
    private var request: ClientRequest?
    /// Takes the place of `request` for `Call.write`.
    private var writer: Caller?

    init(_ call: consuming Call, _ context: GRPCContext, of service: MetadataService<Engine>) {
        self.call = call
        self.context = context
        self.service = service
    }

    var eventLoop: any EventLoop { context.peer.eventLoop }

    /// Reading the property instead would copy some twenty references. Unless it is inlined, each call looks up the type of its value.
    @inline(__always)
    private func withRequest<Value, Failure>(_ body: (inout ClientRequest) throws(Failure) -> Value) throws(Failure) -> Value {
        guard let value = try request?.lend(to: body) else { preconditionFailure("a call is authenticated first") }
        return value
    }

    private var authenticatedWriter: Caller {
        guard let writer else { preconditionFailure("a call is authenticated first") }
        return writer
    }

    // MARK: Authenticate, reserve and admit

    func authenticate() throws(S3Error) {
        var caller = try service.caller(context)
        switch call {
        case .put(let message, let id):
            let object = message.object
            caller.attempt = try id?.attempt(at: message, by: caller)
            request = caller.request(.putObject, bucket: object.bucket, key: object.key)
            try withRequest { request throws(S3Error) in try service.describe(message, by: caller, in: &request) }
        case .get(let message):
            request = caller.request(.getObject, bucket: message.bucket, key: message.key)
            try withRequest { request throws(S3Error) in try service.describe(message, by: caller, in: &request) }
        case .other(_, let describe): request = try describe(caller)
        case .write(_, _, let attempt):
            caller.attempt = try attempt(caller)
            writer = caller
        }
    }

    /// The server has reserved the call's memory already, because decoding the message needs some.
    func reserve() -> Bool { true }

    func awaitMemory(then resume: @escaping @Sendable (Bool) -> Void) { resume(true) }

    var load: RequestLoad {
        let byteCount: UInt64
        switch call {
        case .put(let message, _): byteCount = UInt64(message.data.count)
        case .get: byteCount = 0
        case .other(let count, _): byteCount = count
        case .write(let count, let work, _):
            return RequestLoad(tenant: authenticatedWriter.identity.tenant(), byteCount: count, work: work)
        }
        return withRequest { RequestLoad($0, byteCount: byteCount) }
    }

    // MARK: Authorize

    func authorize() -> Bool {
        if case .write = call { return false }
        return withRequest { request in
            guard let right = service.access.rightAtHand(of: request) else { return false }
            request.admit(right)
            return true
        }
    }

    // MARK: Perform

    func perform() -> Reply {
        do throws(S3Error) {
            return try withRequest { request throws(S3Error) in
                switch call {
                case .put(let message, _):
                    guard let put = try service.putAtHand(message, request) else { return performInTask() }
                    return .wait(.write(put, request.write))
                case .get(let message):
                    if request.moment != nil { return performInTask() }
                    let target = try GetObject(request)
                    if try service.mustWait(for: request) { return .wait(.read(request.read)) }
                    let found = try service.objectAtHand(target, withoutBody: message.withoutBody, request)
                    guard let (info, bytes) = found else { return performInTask() }
                    context.note(version: info.versionID)
                    return .response(GRPCEncodedMessage(info, bytes, bucket: request.bucket, key: request.key))
                case .other, .write: return performInTask()
                }
            }
        } catch { return fail(error) }
    }

    func perform(after wait: Result<ReadOptions, EngineError>) -> Reply {
        switch wait {
        case .success(let options):
            withRequest { $0.read = options }
            return perform()
        case .failure(let error): return refuse(withRequest { S3Error(error, for: $0) })
        }
    }

    func performInTask() -> Reply { .task(after: nil) }

    // MARK: Answer

    func answer(_ put: PutObject, _ result: Result<PutObjectResult, EngineError>) -> Reply {
        switch result {
        case .success(let written):
            if written.isEventual { withRequest { $0.noteEventualWrite() } }
            context.note(version: written.versionID)
            return .response(GRPCEncodedMessage(written, appliedIndex: service.appliedIndex))
        case .failure(let error):
            var refusal = withRequest { S3Error(error, for: $0) }
            // A bucket that is read through can refuse a write before the log sees it.
            refusal.rulesOutDuplicate = error.code != .repeatedRequest && !service.engine.readsThrough(put.bucket.name)
            return fail(refusal)
        }
    }

    func refuse(_ error: S3Error) -> Reply { .refusal(error) }

    /// For an error of the operation.
    private func fail(_ error: S3Error) -> Reply {
        withRequest { request in
            if error == .accessChanged {
                request.right = nil
                return performInTask()
            }
            let error = service.access.disclosing(error, to: request)
            return request.attempt?.mayBeDuplicate(after: error) == true ? .task(after: error) : .refusal(error)
        }
    }

    // MARK: Between two steps

    func suspend(for wait: RequestWait) -> Reply { .wait(wait) }

    func changeTiming(_ change: (inout RequestTiming) -> Void) { context.notes.withFacts { change(&$0.timing) } }
}

// MARK: - Replies to the server

extension GRPCExchange {
    /// Takes a put or a get through the stages.
    func begin() -> GRPCReply<GRPCEncodedMessage> { deliver(service.stages.begin(self)) }

    private func deliver(_ reply: Reply) -> GRPCReply<GRPCEncodedMessage> {
        switch reply {
        case .response(let message):
            progress.leaveGate(isTimed: true)
            return .now(message)
        case .refusal(let error):
            progress.leaveGate(isTimed: false)
            return .failed(GRPCStatus(error))
        case .wait(let wait):
            return .promised { [self] promise in
                service.stages.wait(for: wait, of: self) { outcome in
                    promise.complete { self.deliver(self.service.stages.resume(self, after: outcome)) }
                }
            }
        case .task(let failure):
            return .later { [self] in
                switch call {
                case .put(let message, _):
                    try context.encode(
                        try await finish(after: failure, replay: service.replayPut) { request throws(S3Error) in
                            try await service.put(message, request, on: eventLoop)
                        })
                case .get(let message):
                    try context.encode(try await finish { request throws(S3Error) in try await service.get(message, request) })
                case .other, .write: preconditionFailure("the call has begun in a task")
                }
            }
        }
    }

    /// Takes any other call through the stages, in its task.
    func response<Response>(to call: UnaryCall<Response>) async throws(GRPCStatus) -> Response {
        do throws(S3Error) { try await passGate() } catch { throw GRPCStatus(error) }
        if isAbandoned { throw .cancelled }
        return try await finish(replay: call.replay, call.later)
    }

    /// Takes a `Call.write` through the gate, in its task.
    func admittedWriter() async throws(S3Error) -> Caller {
        try await passGate()
        if isAbandoned { throw .clientLeft }
        return authenticatedWriter
    }

    /// An audited call goes on when its client leaves, so that its line can say what became of it.
    private var isAbandoned: Bool { Task.isCancelled && !context.notes.withFacts({ $0.isAudited }) }

    private func passGate() async throws(S3Error) {
        var reply = service.stages.begin(self)
        while case .wait(let wait) = reply {
            let outcome = await withCheckedContinuation { caller in
                service.stages.wait(for: wait, of: self) { caller.resume(returning: $0) }
            }
            reply = service.stages.resume(self, after: outcome)
        }
        if case .refusal(let error) = reply { throw error }
    }

    /// The last stages in a task. A write that fails may be a duplicate, whose original has the response.
    private func finish<Response>(
        after failure: S3Error? = nil, replay: (([MetadataReply]) throws(S3Error) -> Response)? = nil,
        _ perform: (ClientRequest) async throws(S3Error) -> Response
    ) async throws(GRPCStatus) -> Response {
        let request = withRequest { $0 }
        do throws(S3Error) {
            if let failure { throw failure }
            let response = try await service.permitted(request, perform)
            progress.leaveGate(isTimed: true)
            return response
        } catch {
            defer { progress.leaveGate(isTimed: false) }
            guard let replay, let attempt = request.attempt else { throw GRPCStatus(error) }
            do throws(S3Error) { return try replay(try await service.recordedReplies(to: attempt, after: error)) } catch {
                throw GRPCStatus(error)
            }
        }
    }
}

extension ClientRequest {
    @inline(__always)
    fileprivate mutating func lend<Value, Failure>(to body: (inout Self) throws(Failure) -> Value) throws(Failure) -> Value {
        try body(&self)
    }
}
