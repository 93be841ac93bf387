import Authorization
import Crypto
import Engines
import Fairness
import GRPCServer
import MetadataState
import Metrics
import SharedOperations
import SwiftProtobuf

/// Makes a write with a request id or in a session take effect once, at whichever nodes its client retries it. See `RequestRecord`.
extension MetadataService {
    /// Takes a write through the stages in the current task, unless an earlier attempt has made it. Its fences count as its work
    /// at the gate.
    /// - Parameters:
    ///   - message: the request, or the first message of a stream.
    ///   - byteCount: the size by which the gate weighs the call.
    ///   - work: nil: its duration says nothing about the load.
    ///   - replay: rebuilds the response from the replies to the earlier attempt.
    ///   - write: must give `Caller.cause` to exactly one write of the engine. A `ClientRequest` does that by itself.
    func once<Response>(
        _ message: some Message, _ context: GRPCContext, byteCount: UInt64 = 0, work: TimedWork? = nil,
        replay: ([MetadataReply]) async throws(S3Error) -> Response,
        _ write: (Caller) async throws(S3Error) -> Response
    ) async throws(S3Error) -> Response {
        let id = try requestID(context)
        let isRetry = (id?.number ?? 0) > 0
        let makeAttempt: @Sendable (Caller) throws(S3Error) -> RequestAttempt? = { caller throws(S3Error) in
            try id?.attempt(at: message, by: caller)
        }
        let exchange = GRPCExchange<Engine>(.write(byteCount: byteCount, work: work, makeAttempt), context, of: self)
        defer { exchange.progress.leaveGate(isTimed: false) }
        let caller: Caller
        var replies: [MetadataReply]?
        do throws(S3Error) {
            caller = try await exchange.admittedWriter()
            if isRetry, let attempt = caller.attempt { replies = try await fence(before: attempt, by: caller) }
        } catch { throw isRetry ? error.doubtingEarlierAttempts : error }
        if let replies { return try await replay(replies) }
        do throws(S3Error) {
            let response = try await write(caller)
            exchange.progress.leaveGate(isTimed: !isRetry)
            return response
        } catch {
            return try await replay(try await recordedReplies(to: caller.attempt, after: error))
        }
    }

    /// 0 tells a client to use request ids, which is always safe.
    func sessionTicket() async -> UInt64 {
        guard engine.runs(.safeDefaults) else { return 0 }
        let ticket = try? await coordinator.engine.scan(.eventual) { reader throws(MetadataReadError) in
            try reader.metadata.sessionTicket()
        }
        return ticket ?? 0
    }

    /// Nil: the call is not protected against retries.
    func requestID(_ context: GRPCContext) throws(S3Error) -> RequestID? {
        guard let id = try RequestID(context) else { return nil }
        if case .session = id.name, !engine.runs(.safeDefaults) {
            // With `SessionExpired`, the client would send the write under another name, although a proxy may have sent this
            // attempt to another node, too.
            let refusal = S3Error(EngineError.olderMembers)
            throw id.number == 0 ? refusal : refusal.doubtingEarlierAttempts
        }
        return id
    }

    /// - Returns: the replies to an earlier attempt. Nil: none has succeeded, and none will.
    private func fence(before attempt: RequestAttempt, by caller: Caller) async throws(S3Error) -> [MetadataReply]? {
        var lackOfRoom: S3Error?
        do throws(EngineError) { try await engine.write(FenceRequest(attempt: attempt)) } catch {
            // If the only earlier attempt has succeeded, nothing is left to fence off.
            guard error.code == .quotaExceeded, attempt.number == 1 else { throw S3Error(error) }
            lackOfRoom = S3Error(error)
        }
        // After its own write, this node knows of every earlier revocation.
        try await authority.credentials.requireValid(caller.identity)
        if let replies = try await recordedReplies(to: attempt) { return replies }
        if let lackOfRoom { throw lackOfRoom }
        return nil
    }

    /// A duplicate can fail in many ways before it reaches the log, for example because the original has removed its bucket.
    /// - Throws: the error, unless the request is a duplicate.
    func recordedReplies(to attempt: RequestAttempt?, after error: S3Error) async throws(S3Error) -> [MetadataReply] {
        guard attempt?.mayBeDuplicate(after: error) == true, let replies = try await recordedReplies(to: attempt) else {
            throw error
        }
        return replies
    }

    /// Nil: no attempt had succeeded in the state that this node has just read or written.
    func recordedReplies(to attempt: RequestAttempt?) async throws(S3Error) -> [MetadataReply]? {
        guard let attempt else { return nil }
        let token = attempt.token
        do throws(EngineError) {
            if attempt.isFirstInSession { try await engine.write(FenceRequest(attempt: attempt)) }
            // Failed conditions are common, and should not cost a round trip to the leader.
            let isKnown = try await coordinator.engine.scan(.eventual) { reader throws(MetadataReadError) in
                guard let record = try reader.metadata.request(token) else { return false }
                return !attempt.isInSession || record.parameters == token.parameters
            }
            return isKnown ? try await coordinator.replies(to: token) : nil
        } catch {
            throw error.code == .idempotencyMismatch ? S3Error.reusedRequestID : S3Error(error).doubtingEarlierAttempts
        }
    }
}

/// How a call says which write it is an attempt at.
struct RequestID {
    enum Name {
        case text(String)
        case session(SessionCall)
    }

    private static var byteCountMax: Int { 128 }
    private static let idCount = counter("request_id")
    private static let sessionCount = counter("session")

    let name: Name
    /// Of the attempt.
    let number: UInt64

    init?(_ context: GRPCContext) throws(S3Error) {
        let headers = context.headers
        let attempt = headers.attempt
        switch (headers.requestID, headers.session, headers.sessionCall) {
        case (nil, let session?, let call?): name = .session(try SessionCall(session: session, call: call))
        case (let text?, nil, nil):
            guard (1...Self.byteCountMax).contains(text.utf8.count) else {
                throw .invalid("x-rustfs-request-id must have 1 to \(Self.byteCountMax) bytes")
            }
            name = .text(text)
        case (nil, nil, nil):
            if attempt == nil { return nil }
            throw .invalid("x-rustfs-attempt requires x-rustfs-request-id or x-rustfs-session")
        default: throw .invalid("x-rustfs-session and x-rustfs-call require each other, and exclude x-rustfs-request-id")
        }
        guard let number = attempt.map({ UInt64($0) }) ?? 0 else {
            throw .invalid("x-rustfs-attempt must be a number, starting at 0")
        }
        self.number = number
    }

    func attempt<Request: Message>(at message: Request, by caller: Caller) throws(S3Error) -> RequestAttempt {
        switch name {
        case .text(let text):
            Self.idCount.increment()
            return try attempt(text, at: message, by: caller)
        case .session(let call):
            Self.sessionCount.increment()
            // Comparing the types is much cheaper than a cast that fails.
            let reads = Request.self == RPCCommitRequest.self ? (message as? RPCCommitRequest)?.namesRead : nil
            return call.attempt(
                number: number, account: caller.identity.owner.canonicalID, actor: caller.identity.actor,
                user: caller.identity.leaseUser, reads: reads ?? [])
        }
    }

    private static func counter(_ protection: String) -> Counter {
        Counter(label: "rustfs_metadata_grpc_protected_writes_total", dimensions: [("by", protection)])
    }

    private func attempt(_ text: String, at message: some Message, by caller: Caller) throws(S3Error) -> RequestAttempt {
        var options = BinaryEncodingOptions()
        options.useDeterministicOrdering = true
        guard let bytes: [UInt8] = try? message.serializedBytes(options: options) else {
            throw .internalError(because: "a request cannot be encoded again")
        }
        let account = caller.identity.owner.canonicalID
        let id = Self.hash([account, caller.identity.actor], Array(text.utf8))
        // Each method has a message type of its own.
        let parameters = Self.hash([type(of: message).protoMessageName], bytes)
        return RequestAttempt(
            IdempotencyToken(high: id.high, low: id.low, parameters: parameters.high), number: number,
            account: account, user: caller.identity.leaseUser)
    }

    /// Members of different releases must agree on it, since a retry may reach any of them.
    private static func hash(_ names: [String], _ rest: [UInt8]) -> (high: UInt64, low: UInt64) {
        let bytes = [UInt8](byteCountMax: names.reduce(rest.count) { $0 + $1.utf8.count + 1 }) { room in
            for name in names {
                room.append(copying: name)
                room.append(0)
            }
            room.append(copying: rest.span)
        }
        // A digest has 32 bytes.
        return unsafe SHA256.hash(data: bytes).withUnsafeBytes {
            unsafe (
                $0.loadUnaligned(as: UInt64.self).bigEndian, $0.loadUnaligned(fromByteOffset: 8, as: UInt64.self).bigEndian
            )
        }
    }
}

extension RequestAttempt {
    /// Its result is in the state machine's pages, and takes a log entry to look up.
    fileprivate var isFirstInSession: Bool { isInSession && number == 0 }

    /// Whether it is worth looking for another attempt that has succeeded, once this one has failed.
    func mayBeDuplicate(after error: S3Error) -> Bool {
        if error.isOutcomeUnknown || error.isUnknownCredential { return false }
        return !isFirstInSession || error.mayAnswerDuplicate && !error.rulesOutDuplicate
    }
}

extension Caller {
    /// For a write that is not made from a `ClientRequest`.
    var cause: ChangeCause {
        var cause = ChangeCause(actor: identity.actor)
        cause.request = attempt
        return cause
    }
}

extension S3Error {
    static var reusedRequestID: S3Error {
        S3Error(
            "IdempotencyParameterMismatch", .badRequest,
            "The request id, or the slot and sequence number, was already used for a different request.")
    }

    /// The write has been made, so its client must not take this for a refusal.
    var afterWriting: S3Error { doubting("The write took effect, but its response cannot be built.") }

    /// It is what the log tells a duplicate, or what a node may tell one before that because the original has changed things.
    fileprivate var mayAnswerDuplicate: Bool {
        status == .notFound || status == .conflict && code != "SessionExpired" || code == "AccessDenied"
    }

    fileprivate var doubtingEarlierAttempts: S3Error {
        if code == Self.reusedRequestID.code { return .reusedRequestID }
        return isOutcomeUnknown ? self : doubting("An earlier attempt may have taken effect.")
    }

    private func doubting(_ remark: String) -> S3Error {
        var error = self
        (error.isOutcomeUnknown, error.message) = (true, "\(remark) \(message)")
        return error
    }
}

/// Unlike `WriteRequest.unwrap`, these do not trap, because only a hash ties recorded replies to their request.
extension [MetadataReply] {
    func putResult() throws(S3Error) -> PutObjectResult {
        guard case .put(let result)? = last else { throw .reusedRequestID }
        return result
    }

    func number() throws(S3Error) -> UInt64 {
        guard case .number(let number)? = last else { throw .reusedRequestID }
        return number
    }
}
