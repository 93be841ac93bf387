import AccessPolicy
package import AdminAPI
import AdminDocuments
package import Authorization
package import Engines
package import HTTP1Server
package import Logging
import NIOCore
import NIOHTTP1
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
    let logger: Logger
    private let admin: AdminService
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
        signIns = SignInGuard(logger: logger)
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

    package func reply(to request: HTTPRequest) -> HTTPReply {
        let root = "/console/"
        guard request.target.utf8.starts(with: root.utf8) else {
            if settings.sharesAddress, request.target != "/console" { return admin.reply(to: request) }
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
        return .promised { [self] promise in
            Task {
                let step: Step
                do throws(AdminError) { step = try await self.step(request, path, query) } catch {
                    step = .respond(admin.error(error, request))
                }
                promise.complete { [self] in take(step).map { $0.inert } }
            }
        }
    }

    /// What is left to do on the connection's event loop.
    private enum Step: Sendable {
        case respond(HTTPResponse)
        case s3(HTTPRequest)
        case content(HTTPRequest)
        case admin(HTTPRequest, by: String)
    }

    private func take(_ step: Step) -> HTTPReply {
        switch step {
        case .respond(let response): .now(response)
        case .s3(let request): s3.reply(to: request)
        case .content(let request): s3.reply(to: request).map { $0.asContent }
        case .admin(let request, let principal):
            .later { [self] in
                await admin.respond(to: request, by: principal) { () async throws(AdminError) in
                    _ = try await authorize(.administerCluster, request)
                }
            }
        }
    }

    /// A target that is passed on stands in the query: in a path, browsers would resolve the `..` that a key may have.
    private func step(_ request: HTTPRequest, _ path: String, _ query: String) async throws(AdminError) -> Step {
        switch (request.method, path) {
        case (.GET, "api/sign-in"): return .respond(waysToSignIn)
        case (.POST, "api/sign-in"): return .respond(try await signInByKey(request))
        case (.POST, "api/openid/begin"): return .respond(try await leaveForProvider(request))
        case (.POST, "api/openid/finish"): return .respond(try await signInByProvider(request))
        case (.GET, "api/session"): return .respond(try await renew(request))
        case (_, "api/s3"): return .s3(try signed(request, target: query, by: try await caller(of: request)))
        case (.POST, "api/iam"):
            return .s3(
                try signed(request, target: "/", by: try await caller(of: request), form: try request.smallBody(upTo: 64 << 10))
            )
        case (.POST, "api/share"): return .respond(try await share(request))
        case (.GET, "api/content"): return .respond(try await contentTicket(request, target: query))
        case (.GET, "content"): return .content(try await content(request, ticket: query))
        case (.GET, "api/buckets"):
            let caller = try await caller(of: request, isNewest: true)
            do throws(S3Error) {
                return .respond(HTTPResponse(json: try await buckets(after: query, request, by: caller)))
            } catch { throw AdminError(error) }
        case (.GET, "api/lifecycle"):
            try await authorize(.administerCluster, request)
            guard let node = admin.node else { throw .noSuchPage }
            return .respond(HTTPResponse(json: try await node.lifecycle()))
        case (.POST, "api/lifecycle/preview"):
            return .respond(HTTPResponse(json: try await previewLifecycle(request, on: admin.node)))
        case (.GET, "api/stores"):
            // The page polls this, which through `api/admin` would fill the audit trail.
            try await authorize(.administerCluster, request)
            guard let node = admin.node else { throw .noSuchPage }
            return .respond(HTTPResponse(json: try await node.stores()))
        case (.GET, "api/workers"):
            try await authorize(.administerCluster, request)
            guard let node = admin.node else { throw .noSuchPage }
            return .respond(HTTPResponse(json: node.workers()))
        case (.GET, "api/tenants"):
            try await authorize(.administerCluster, request)
            return .respond(HTTPResponse(json: await admin.tenantList()))
        case (.GET, "api/overview"):
            let viewer = try await authorize(.viewCluster, request)
            var summary = await admin.node?.summary()
            // They may belong to other accounts, and the page does not show them.
            summary?.outside?.moves.buckets = []
            let mayAdminister = allows(.administerCluster, to: viewer, in: request)
            let overview = Overview(
                node: await admin.nodeState(), diskFreeBytes: await settings.freeByteCount(),
                reservedBytes: settings.reservedByteCount, masterKeyMissing: authority.iam.isMasterKeyMissing,
                bodiesHeld: settings.heldBodyCount(), throttledRequests: admin.throttledRequestCount, time: now,
                history: history.points(after: Int(query) ?? 0), lifecycle: summary?.lifecycle, outside: summary?.outside,
                partTasks: summary?.coordination.partTasks, waitingForMemory: summary?.waitingForMemory,
                lastBackup: summary?.lastBackup,
                quotasNearLimit: mayAdminister ? summary?.quotasNearLimit : nil,
                accountsNearLimit: mayAdminister ? summary?.accountsNearLimit : nil)
            return .respond(HTTPResponse(json: overview))
        case (.GET, "api/audit"):
            try await authorize(.administerCluster, request)
            return .respond(HTTPResponse(json: trail.entries))
        case (_, "api/admin"):
            var passed = request
            passed.target = query
            return .admin(passed, by: try await authorize(.administerCluster, request).arn)
        default: throw .noSuchPage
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

    private func share(_ request: HTTPRequest) async throws(AdminError) -> HTTPResponse {
        let caller = try await caller(of: request)
        let fields = try request.fields("target", "host", "seconds")
        let (target, host) = (try fields.text("target"), try fields.text("host"))
        let asked = try fields.number("seconds", in: 1...UInt64(s3.configuration.limits.presignedSecondsMax)) ?? 3600
        let seconds = min(Int(asked), (caller.expiresAt ?? .max) - now)
        let signed: String
        do throws(S3Error) { signed = try signer(caller).presigned(target, host: host, seconds: seconds) } catch {
            throw AdminError(error)
        }
        logger.audit(
            "Console link shared", metadata: ["by": "\(caller.arn)", "path": "\(target.prefix(256))", "seconds": "\(seconds)"])
        return HTTPResponse(json: Link(target: signed, seconds: seconds))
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
