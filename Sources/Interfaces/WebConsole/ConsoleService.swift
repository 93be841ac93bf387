import AccessPolicy
package import AdminAPI
import AdminDocuments
package import Authorization
package import Engines
package import HTTP1Server
package import Logging
import NIOCore
import NIOHTTP1
import RequestLog
package import S3API
import SharedOperations
package import Telemetry
import TextFormats

/// Serves the console's pages, and passes their requests on to S3, IAM and the administration interface
/// (docs/decisions/0020-console.md).
package final class ConsoleService<Engine: ObjectEngine>: HTTPRequestHandler {
    let settings: ConsoleSettings
    let authority: AccessAuthority<Engine>
    /// Gets the requests of the pages, signed for their users.
    let s3: S3Service<Engine>
    let tickets: Tickets
    let signIns: SignInGuard
    let archives = ArchiveBudget()
    let logger: Logger
    let admin: AdminService
    private let history: RequestHistory
    private let trail: AuditTrail

    package init(
        _ settings: ConsoleSettings, authority: AccessAuthority<Engine>, s3: S3Service<Engine>, admin: AdminService,
        history: RequestHistory, trail: AuditTrail,
        logger: Logger
    ) {
        (self.settings, self.authority, self.s3, self.admin) = (settings, authority, s3, admin)
        (self.history, self.trail, self.logger) = (history, trail, logger)
        tickets = Tickets(masterSecrets: s3.configuration.masterSecrets)
        signIns = SignInGuard(logger: logger, audit: authority.audit)
    }

    package var signInSamples: [MetricSample] {
        signIns.counts.sorted { $0.key < $1.key }.map { outcome, count in
            MetricSample(
                name: "rustfs_metadata_console_sign_ins_total", help: "Console sign-ins with an access key, by outcome.",
                kind: .counter, labels: [("outcome", outcome)], value: Double(count))
        }
    }

    func allows(_ action: Action, to caller: S3Credential, in request: HTTPRequest) -> Bool {
        authority.allows(action, to: caller, context: s3.context(of: request, by: S3Identity(caller)))
    }

    /// In seconds since 1970.
    var now: Int { Int(authority.clock() / 1000) }

    package func respond(toMalformed reason: HTTPProtocolViolation) -> HTTPResponse { admin.respond(toMalformed: reason) }

    package func note(_ unserved: HTTPUnservedRequest) {
        admin.note(unserved, on: isForAdmin(unserved.head?.uri ?? "") ? .admin : .console)
    }

    private func isForAdmin(_ target: String) -> Bool {
        settings.sharesAddress && !target.utf8.starts(with: "/console/".utf8) && target != "/console"
    }

    package func reply(to request: HTTPRequest) -> HTTPReply {
        if isForAdmin(request.target) { return admin.reply(to: request) }
        let exchange = admin.beginExchange(request, on: .console)
        let reply = exchange.runNow { self.reply(to: request, exchange) }
        guard case .now(let response) = reply else { return reply }
        return .now(exchange.observing(response))
    }

    private func reply(to request: HTTPRequest, _ exchange: AdminExchange) -> HTTPReply {
        let root = "/console/"
        exchange.note { $0.operation = "page" }
        guard request.target.utf8.starts(with: root.utf8) else {
            return .now(HTTPResponse(status: .found, headers: ["Location": root]))
        }
        if let refusal = admin.refusalOfHost(of: request) { return .now(refusal.inert) }
        let rest = request.target.utf8.dropFirst(root.utf8.count)
        // Browsers escape all else, and to compare other text may take long.
        guard rest.allSatisfy({ $0 < 0x80 }) else { return .now(admin.error(.noSuchPage, request).inert) }
        let path = String(decoding: rest.prefix { $0 != UInt8(ascii: "?") }, as: UTF8.self)
        let query = String(decoding: rest.dropFirst(path.utf8.count + 1), as: UTF8.self)
        if [.GET, .HEAD].contains(request.method), let page = ConsolePage.all[path.isEmpty ? "index.html" : path] {
            return .now(page.response(to: request))
        }
        guard let call = ConsoleCall(request.method, path) else { return .now(admin.error(.noSuchPage, request).inert) }
        exchange.note { $0.operation = call.row.name }
        return .promised { [self] promise in
            Task {
                let step = await exchange.run { await self.auditedStep(request, call, query, exchange.notes) }
                promise.complete { [self] in take(step, exchange).map { $0.inert } }
            }
        }
    }

    /// What is left to do on the connection's event loop.
    private enum Step: Sendable {
        case respond(HTTPResponse, auditFields: Logger.Metadata = [:])
        case s3(HTTPRequest)
        case content(HTTPRequest)
        case admin(HTTPRequest, by: String)
        /// Long work, which is cancelled when the client leaves.
        case task(HTTPRequest, @Sendable (HTTPRequest) async throws(AdminError) -> HTTPResponse)
    }

    private func take(_ step: Step, _ exchange: AdminExchange) -> HTTPReply {
        switch step {
        case .respond(let response, _): return .now(exchange.observing(response))
        case .s3(let request):
            exchange.handOver()
            return s3.reply(toConsole: request)
        case .content(let request): return take(.s3(request), exchange).map { $0.asContent }
        case .admin(let request, let principal):
            return .later { [self] in
                let response = await exchange.run {
                    await admin.respond(to: request, by: principal) { () async throws(AdminError) in
                        _ = try await authorize(.administerCluster, request)
                    }
                }
                return exchange.observing(response)
            }
        case .task(let request, let respond):
            return .later { [self] in
                let response = await exchange.run { () async -> HTTPResponse in
                    do throws(AdminError) { return try await respond(request) } catch { return admin.error(error, request) }
                }
                return exchange.observing(response)
            }
        }
    }

    private func auditedStep(_ request: HTTPRequest, _ call: ConsoleCall, _ query: String, _ notes: RequestNotes) async -> Step
    {
        let step: Step
        do throws(AdminError) { step = try await self.step(request, call, query) } catch {
            return .respond(admin.error(error, request))
        }
        guard case .always(let message) = call.row.audit else { return step }
        let identity = notes.withFacts { $0.caller as? S3Identity } ?? .anonymous
        var fields = AuditLog.fields(action: call.row.name, by: identity, from: request.remoteAddress, requestID: notes.id)
        if case .respond(_, let more) = step { fields.merge(more) { $1 } }
        logger.audit("\(message)", metadata: fields)
        notes.withFacts { $0.isAudited = true }
        return step
    }

    /// A target that is passed on stands in the query: in a path, browsers would resolve the `..` that a key may have.
    private func step(_ request: HTTPRequest, _ call: ConsoleCall, _ query: String) async throws(AdminError) -> Step {
        switch call {
        case .waysToSignIn: return .respond(waysToSignIn)
        case .signIn: return .respond(try await signInByKey(request))
        case .beginOpenID: return .respond(try await leaveForProvider(request))
        case .finishOpenID: return .respond(try await signInByProvider(request))
        case .session: return .respond(try await renew(request))
        case .s3: return .s3(try signed(request, target: query, by: try await caller(of: request)))
        case .iam:
            return .s3(
                try signed(request, target: "/", by: try await caller(of: request), form: try request.smallBody(upTo: 64 << 10))
            )
        case .share: return try await share(request)
        case .contentTicket: return .respond(try await contentTicket(request, target: query))
        case .content: return .content(try await content(request, ticket: query))
        case .checkArchive: return .task(request, checkArchive)
        case .archive: return .task(request, archive)
        case .buckets:
            let caller = try await caller(of: request, isNewest: true)
            do throws(S3Error) {
                return .respond(HTTPResponse(json: try await buckets(after: query, request, by: caller)))
            } catch { throw AdminError(error) }
        case .lifecycle:
            try await authorize(.administerCluster, request)
            guard let node = admin.node else { throw .noSuchPage }
            return .respond(HTTPResponse(json: try await node.lifecycle()))
        case .previewLifecycle:
            return .respond(HTTPResponse(json: try await previewLifecycle(request, on: admin.node)))
        case .stores:
            // The page polls this, which through `api/admin` would fill the audit trail.
            try await authorize(.administerCluster, request)
            guard let node = admin.node else { throw .noSuchPage }
            return .respond(HTTPResponse(json: try await node.stores()))
        case .workers:
            try await authorize(.administerCluster, request)
            guard let node = admin.node else { throw .noSuchPage }
            return .respond(HTTPResponse(json: node.workers()))
        case .tenants:
            try await authorize(.administerCluster, request)
            return .respond(HTTPResponse(json: await admin.tenantList()))
        case .overview:
            let viewer = try await authorize(.viewCluster, request)
            var summary = await admin.node?.summary()
            // They may belong to other accounts, and the page does not show them.
            summary?.outside?.moves.buckets = []
            let mayAdminister = allows(.administerCluster, to: viewer, in: request)
            let mirrors = await admin.node?.mirrorSummary()
            let overview = Overview(
                node: await admin.nodeState(), diskFreeBytes: await settings.freeByteCount(),
                reservedBytes: settings.reservedByteCount, masterKeyMissing: authority.iam.isMasterKeyMissing,
                bodiesHeld: settings.heldBodyCount(), throttledRequests: admin.throttledRequestCount, time: now,
                history: history.points(after: Int(query) ?? 0), lifecycle: summary?.lifecycle, outside: summary?.outside,
                partTasks: summary?.coordination.partTasks, waitingForMemory: summary?.waitingForMemory,
                lastBackup: summary?.lastBackup, mirrors: mayAdminister ? mirrors : mirrors?.map(\.figuresOnly),
                quotasNearLimit: mayAdminister ? summary?.quotasNearLimit : nil,
                accountsNearLimit: mayAdminister ? summary?.accountsNearLimit : nil)
            return .respond(HTTPResponse(json: overview))
        case .audit:
            try await authorize(.administerCluster, request)
            return .respond(HTTPResponse(json: trail.entries))
        case .admin:
            var passed = request
            passed.target = query
            return .admin(passed, by: try await authorize(.administerCluster, request).arn)
        }
    }

    @discardableResult
    private func authorize(_ action: Action, _ request: HTTPRequest) async throws(AdminError) -> S3Credential {
        // The overview is needed most when there is no quorum, and /metrics tells everybody as much.
        let caller = try await caller(of: request, isNewest: action != .viewCluster)
        guard allows(action, to: caller, in: request) else {
            authority.audit.write(
                consoleRequest: action.name, isDenial: true, accessKey: caller.accessKey, from: request.remoteAddress)
            throw AdminError(
                .forbidden, "AccessDenied", "No policy of the root account allows \(action.name) for \(caller.arn).")
        }
        return caller
    }

    // MARK: Links

    /// An image, a video and a download cannot send the session in a header. They get a URL that reads this one target.
    private func contentTicket(_ request: HTTPRequest, target: String) async throws(AdminError) -> HTTPResponse {
        let session = try session(of: request)
        _ = try await credential(of: session)
        let ticket = tickets.seal(Content(session: session, target: target), for: .content, until: session.ticketEnd(now))
        return HTTPResponse(json: ["url": "content?\(ticket)"])
    }

    private func content(_ request: HTTPRequest, ticket: String) async throws(AdminError) -> HTTPRequest {
        guard let content: Content = tickets.open(ticket, for: .content, now: now) else { throw .signedOut }
        // Whoever has the URL adds nothing to what is signed.
        var request = request
        request.headers = HTTPHeaders(request.headers.filter { !ASCIICase.hasPrefix($0.name, "x-") })
        return try signed(request, target: content.target, by: try await credential(of: content.session))
    }

    private func share(_ request: HTTPRequest) async throws(AdminError) -> Step {
        let caller = try await caller(of: request)
        let fields = try request.fields("target", "host", "seconds")
        let (target, host) = (try fields.text("target"), try fields.text("host"))
        let asked = try fields.number("seconds", in: 1...UInt64(s3.configuration.limits.presignedSecondsMax)) ?? 3600
        let seconds = min(Int(asked), (caller.expiresAt ?? .max) - now)
        let signed: String
        do throws(S3Error) { signed = try signer(caller).presigned(target, host: host, seconds: seconds) } catch {
            throw AdminError(error)
        }
        return .respond(
            HTTPResponse(json: Link(target: signed, seconds: seconds)),
            auditFields: ["path": "\(target.prefix(256))", "seconds": "\(seconds)"])
    }
}

private struct Overview: Encodable {
    var node: NodeStateDocument
    var diskFreeBytes: UInt64?
    var reservedBytes: Int
    var masterKeyMissing: Bool
    var bodiesHeld: Int
    var throttledRequests: UInt64
    var time: Int
    var history: [RequestHistory.Point]
    var lifecycle: LifecycleDocument?
    var outside: OutsideDocument?
    var partTasks: UInt64?
    var waitingForMemory: Int?
    var lastBackup: LastBackupDocument?
    var mirrors: [MirrorDocument]?
    /// Only for administrators, because these have figures of every account.
    var quotasNearLimit: [QuotaDocument]?
    var accountsNearLimit: [AccountUseDocument]?
}

private struct Content: Codable {
    var session: ConsoleSession
    var target: String
}

private struct Link: Encodable {
    var target: String
    var seconds: Int
}

extension HTTPRequest {
    func smallBody(upTo byteCountMax: Int) throws(AdminError) -> [UInt8] {
        guard case .collected(let bytes) = body, bytes.readableBytes <= byteCountMax else {
            throw .malformed("The body must have a Content-Length of at most \(byteCountMax).")
        }
        return Array(bytes.readableBytesView)
    }

    /// Of a body in JSON. A page of another origin cannot send that type.
    func fields(_ names: String...) throws(AdminError) -> RequestFields {
        guard headers.first(name: "content-type") == "application/json" else { throw .malformed("The body must be JSON.") }
        return try RequestFields(try smallBody(upTo: 8 << 10), known: names)
    }
}

extension AdminError {
    static let noSuchPage = AdminError(.notFound, "NotFound", "The console has no such page.")

    init(_ error: S3Error) {
        self.init(error.httpStatus, error.code, error.message)
        cause = error.cause
    }
}
