import Authorization
import GRPCServer
import Logging
import RequestLog

/// When a call leaves an audit line. It must if it changes rights, weakens a protection or destroys more than one object.
/// An existing object's tags count as rights, because policies can depend on them.
enum CallAudit<Request: CallMessage>: Sendable {
    case never
    case always
    case when(@Sendable (Request) -> Bool)

    func applies(to message: Request) -> Bool {
        switch self {
        case .never: false
        case .always: true
        case .when(let condition): condition(message)
        }
    }
}

extension AuditLog {
    /// Runs a handler, and writes the call's audit lines if it has turned out to need any.
    func auditing<Response>(
        _ message: (any CallMessage)?, _ context: GRPCContext, _ handle: () async throws -> Response
    ) async throws -> Response {
        do {
            let response = try await handle()
            context.noteVersion(in: response)
            AuditedCall(context, .done, self)?.write(message, response)
            return response
        } catch {
            let status = GRPCStatus(thrown: error)
            // A refusal is certain even if the client has left.
            let refusals: [GRPCStatusCode] = [
                .permissionDenied, .unauthenticated, .invalidArgument, .notFound, .failedPrecondition,
            ]
            let isUnknown =
                Task.isCancelled && !refusals.contains(status.code) || status.code == .unknown || status.code == .internal
            let result: AuditResult = isUnknown ? .unknown(code: status.errorCode) : .failed(code: status.errorCode)
            AuditedCall(context, result, self)?.write(message, nil)
            throw error
        }
    }
}

private struct AuditedCall {
    private let caller: Caller
    private let subject: RequestNotes.Subject
    private let result: AuditResult
    private let log: AuditLog

    /// Nil if the call is not audited. Callers without a valid key have only the rate-limited lines of refusals.
    init?(_ context: GRPCContext, _ result: AuditResult, _ log: AuditLog) {
        let facts = context.notes.withFacts { facts -> RequestNotes.Facts in
            if facts.caller == nil { facts.isAudited = false }
            return facts
        }
        guard facts.isAudited, let identity = facts.caller as? S3Identity, let subject = facts.subject else { return nil }
        caller = Caller(identity: identity, context: context, nowMilliseconds: 0)
        (self.subject, self.result, self.log) = (subject, result, log)
    }

    private var action: String { String(caller.context.headers.first(name: ":path")?.split(separator: "/").last ?? "") }

    func write(_ message: (any CallMessage)?, _ response: Any?) {
        switch message {
        case let commit as RPCCommitRequest: write(commit.operations)
        case let revocation as RPCRevokeLeaseRequest:
            let count = (response as? RPCRevokeLeaseResponse)?.count
            // This is how every lock is released.
            if result.isFailure || count == 0 || count == 1 { return leaveOut() }
            line(
                "objects deleted", or: "deletion", subject, ["lease": "\(revocation.lease)", "count": count?.description ?? ""])
        case let rename as RPCRenamePrefixRequest:
            let count = (response as? RPCRenamePrefixResponse).map { "\($0.count)" } ?? ""
            line(
                "objects renamed", or: "rename", subject,
                ["prefix": rename.prefix, "new_prefix": rename.newPrefix, "count": count])
        case let deletion as RPCDeletePrefixRequest:
            let count = (response as? RPCDeletePrefixResponse).map { "\($0.count)" } ?? ""
            line(
                "objects deleted", or: "deletion", subject,
                ["prefix": deletion.prefix, "start_after": deletion.startAfter, "count": count])
        case let change as RPCSetBucketVersioningRequest: accessLine(subject, ["versioning": "\(change.versioning)"])
        default: accessLine(subject, [:])
        }
    }

    private func write(_ operations: [RPCOperation]) {
        // Losing a race is an everyday outcome.
        if result == .failed(code: "PreconditionFailed") { return leaveOut() }
        // A refused transaction has changed nothing, and its names may be anything.
        if case .failed = result { return line("", or: "transaction", subject, ["count": "\(operations.count)"]) }
        for (bucket, group) in Dictionary(grouping: operations.filter(\.isDeletion).map(\.subject), by: \.bucket) {
            let deletions = group.map {
                AuditLog.Deletion(key: $0.key, version: $0.version.isEmpty ? nil : $0.version, result: result)
            }
            let request = ClientRequest(.deleteObjects, by: caller, bucket: bucket)
            log.write("gRPC", action: action, deletions: deletions, request, requestID: caller.context.notes.id)
        }
        for group in Dictionary(grouping: operations.filter(\.changesTags).map(\.subject), by: \.bucket).values {
            accessLine(group[0], ["count": "\(group.count)"])
        }
    }

    private func accessLine(_ subject: RequestNotes.Subject, _ more: [String: String]) {
        line("access changed", or: "access change", subject, more)
    }

    private func line(_ done: String, or attempt: String, _ subject: RequestNotes.Subject, _ more: [String: String]) {
        var fields = AuditLog.fields(
            action: action, by: caller.identity, from: caller.context.peer.remoteAddress, requestID: caller.context.notes.id)
        let common = ["result": result.text, "bucket": subject.bucket, "key": subject.key, "version": subject.version]
        for (name, text) in common.merging(more, uniquingKeysWith: { $1 }) where !text.isEmpty {
            // No valid key is longer.
            fields[name] = .string(String(decoding: text.utf8.prefix(1024), as: UTF8.self))
        }
        if !log.record(result, by: caller.identity, done: "gRPC \(done)", attempt: "gRPC \(attempt)", fields) { leaveOut() }
    }

    private func leaveOut() { caller.context.notes.withFacts { $0.isAudited = false } }
}

extension RPCCommitRequest {
    var deletesSeveralOrChangesTags: Bool {
        operations.count(where: \.isDeletion) > 1 || operations.contains(where: \.changesTags)
    }
}

extension RPCOperation {
    fileprivate var isDeletion: Bool { if case .delete? = operation { true } else { false } }

    fileprivate var changesTags: Bool {
        switch operation {
        case .setTags?: true
        case .put?, .check?, .checkEmpty?, .get?, .delete?, .setAttributes?, nil: false
        }
    }
}
