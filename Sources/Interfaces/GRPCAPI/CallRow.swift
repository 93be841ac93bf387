import Authorization
import GRPCServer
import RequestLog
import SwiftProtobuf

/// A row in the table of calls. Every way to make one asks for its `CallAudit`.
struct CallRow {
    let method: GRPCMethod

    fileprivate init(_ method: GRPCMethod) { self.method = method }

    /// For the most frequent unary calls, which bypass SwiftProtobuf where they can.
    init<Request: CallMessage & DirectlyDecoded>(
        _ reply: @escaping @Sendable (Request, GRPCContext) -> GRPCReply<GRPCEncodedMessage>, audit: CallAudit<Request>,
        to log: AuditLog
    ) {
        method = .encoded { bytes, context in
            let message: Request
            if let decoded = Request(direct: bytes) {
                message = decoded
            } else {
                do throws(GRPCStatus) { message = try Request(decoding: bytes) } catch { return .failed(error) }
            }
            guard context.note(message, audit) else { return reply(message, context) }
            return .later { try await log.auditing(message, context) { try await reply(message, context).response() } }
        }
    }

    var costly: CallRow { CallRow(method.costly) }
    var endless: CallRow { CallRow(method.endless) }

    func reserving(_ byteCount: Int, ifField path: [UInt64] = []) -> CallRow {
        CallRow(method.reserving(byteCount, ifField: path))
    }
}

extension MetadataService {
    func unary<Request: CallMessage, Response: Message>(
        _ reply: @escaping @Sendable (Request, GRPCContext) -> GRPCReply<Response>, audit: CallAudit<Request>
    ) -> CallRow {
        CallRow(
            .unary { [self] (message: Request, context: GRPCContext) -> GRPCReply<Response> in
                if context.note(message, audit) {
                    // A task goes on when the client leaves, so it learns what became of the write.
                    return .later {
                        try await authority.audit.auditing(message, context) { try await reply(message, context).response() }
                    }
                }
                guard context.notes.hub.wants(nanoseconds: 0) else { return reply(message, context) }
                return reply(message, context).map { (response: Response) throws(GRPCStatus) -> Response in
                    context.noteVersion(in: response)
                    return response
                }
            })
    }

    func serverStream<Request: CallMessage, Response: Message>(
        _ respond: @escaping @Sendable (Request, GRPCContext, GRPCResponseWriter<Response>) async throws -> Void,
        audit: CallAudit<Request>
    ) -> CallRow {
        CallRow(
            .serverStream { [self] (message: Request, context: GRPCContext, writer: GRPCResponseWriter<Response>) in
                context.note(message, audit)
                try await authority.audit.auditing(message, context) {
                    try await whileCallerIsValid(context, writer) { try await respond(message, context, $0) }
                }
            })
    }

    func clientStream<Request: CallMessage, Response: Message>(
        _ respond: @escaping @Sendable (GRPCRequestReader<Request>, GRPCContext) async throws -> Response,
        audit: CallAudit<Request>
    ) -> CallRow {
        CallRow(
            .clientStream { [self] (reader: GRPCRequestReader<Request>, context: GRPCContext) async throws -> Response in
                try await authority.audit.auditing(nil, context) { try await respond(context.noting(reader, audit), context) }
            })
    }

    func stream<Request: CallMessage, Response: Message>(
        _ respond:
            @escaping @Sendable (GRPCRequestReader<Request>, GRPCContext, GRPCResponseWriter<Response>) async throws -> Void,
        audit: CallAudit<Request>
    ) -> CallRow {
        CallRow(
            .stream { [self] (reader: GRPCRequestReader<Request>, context: GRPCContext, writer: GRPCResponseWriter<Response>) in
                try await authority.audit.auditing(nil, context) {
                    try await respond(context.noting(reader, audit), context, writer)
                }
            })
    }
}

extension GRPCContext {
    /// Only a call's first message counts.
    /// - Returns: whether the call is audited.
    @discardableResult
    fileprivate func note<Request: CallMessage>(_ message: Request, _ audit: CallAudit<Request>) -> Bool {
        notes.withFacts { facts in
            if facts.subject == nil { (facts.subject, facts.isAudited) = (message.subject, audit.applies(to: message)) }
            return facts.isAudited
        }
    }

    fileprivate func noting<Request: CallMessage>(_ reader: GRPCRequestReader<Request>, _ audit: CallAudit<Request>)
        -> GRPCRequestReader<Request>
    {
        var reader = reader
        reader.inspect = { [self] message in _ = note(message, audit) }
        return reader
    }
}
