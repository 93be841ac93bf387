package import AdminDocuments
import Fairness
package import HTTP1Server
package import Logging
import NIOCore
import NIOHTTP1
import ReplicaCore
package import RequestLog
package import Telemetry

/// What operators, load balancers and Prometheus ask a node.
///
/// Its pages (metrics, health, version, status) are for every client that reaches the address, but for web pages in a browser
/// (`AdminHosts`). Strangers see `Aliases` there instead of names. The operations of `AdminRoute` are for whom `AdminCredentials`
/// lets in, and leave lines in the log (`AdminAudit`).
package struct AdminService: HTTPRequestHandler {
    private let version: String
    private let metrics: PrometheusMetricsFactory
    private let readiness: @Sendable () async -> Readiness
    private let eventualReadiness: @Sendable () async -> Readiness
    private let livenessFault: @Sendable () async -> String?
    private let failures: FailureLog
    /// Nil on a node that is no cluster's.
    let cluster: (any ClusterAdministration)?
    let snapshots: (any SnapshotAdministration)?
    let access: (any AccessAdministration)?
    let buckets: (any BucketAdministration)?
    package let node: AdministeredNode?
    let tenants: @Sendable () -> [TenantDocument]
    let credentials: AdminCredentials
    let audit: AdminAudit
    let requests: RequestHub
    let downloads = FinishedDownloads()

    /// Whether a load balancer should send requests here.
    package enum Readiness: Sendable, Equatable {
        case ready
        /// The reason is shown to every caller.
        case notReady(String)

        fileprivate var obstacle: String? { if case .notReady(let reason) = self { reason } else { nil } }
    }

    /// - Parameters:
    ///   - readiness: asked at each `GET /health/ready`; it suspends, never blocks.
    ///   - eventualReadiness: asked instead with `?reads=eventual`; nil: it is the same.
    ///   - livenessFault: why a supervisor should restart the node; nil: it should not.
    ///   - node: nil in tests that have no engine.
    ///   - cluster: stands in for the node's cluster in tests.
    ///   - snapshots: stands in for its backups and restores.
    ///   - access: nil where there are no users.
    ///   - buckets: stands in for its rewinds.
    ///   - tenants: those that this node has seen, without their weights.
    ///   - logger: of the audit.
    package init(
        version: String, metrics: PrometheusMetricsFactory, readiness: @escaping @Sendable () async -> Readiness,
        eventualReadiness: (@Sendable () async -> Readiness)? = nil,
        livenessFault: @escaping @Sendable () async -> String? = { nil }, node: AdministeredNode? = nil,
        cluster: (any ClusterAdministration)? = nil, snapshots: (any SnapshotAdministration)? = nil,
        access: (any AccessAdministration)? = nil, buckets: (any BucketAdministration)? = nil,
        tenants: @escaping @Sendable () -> [TenantDocument] = { [] }, credentials: AdminCredentials = .none,
        requests: RequestHub = RequestHub(), logger: Logger
    ) {
        self.version = version
        self.metrics = metrics
        self.readiness = readiness
        self.eventualReadiness = eventualReadiness ?? readiness
        self.livenessFault = livenessFault
        failures = FailureLog(logger)
        self.cluster = cluster ?? node?.replicated
        self.snapshots = snapshots ?? node.map { SnapshotRequests(node: $0) }
        self.access = access
        self.buckets = buckets ?? node
        self.node = node
        self.tenants = tenants
        self.credentials = credentials
        self.requests = requests
        audit = AdminAudit(logger)
    }

    package func reply(to request: HTTPRequest) -> HTTPReply {
        let exchange = beginExchange(request, on: .admin)
        return .later(holding: request.method == .GET ? HTTPResponsePiece.firstByteCountMax : 0) {
            exchange.observing(await exchange.run { await respond(to: request) })
        }
    }

    package func respond(to request: HTTPRequest) async -> HTTPResponse {
        let path = request.target.prefix { $0 != "?" && $0 != "#" }
        if let route = TransferRoute(rawValue: String(path)) { return await respond(to: request, transfer: route) }
        guard let page = Page(rawValue: String(path)) else { return await respond(to: request, with: AdminRoute.all + [.join]) }
        AdminExchange.current?.note { $0.operation = "\(page)" }
        guard request.method == .GET || request.method == .HEAD else {
            var response = error(.methodNotAllowed, code: "MethodNotAllowed", "This path allows only GET and HEAD.", request)
            response.headers.add(name: "Allow", value: "GET, HEAD")
            return response
        }
        let hasCredentials = await credentials.areShown(by: request)
        if !hasCredentials, let refusal = refusalOfHost(of: request) { return refusal }
        // To find a local caller's user takes milliseconds, so it is done only if there is something to hide.
        func isStranger() async -> Bool {
            if hasCredentials { return false }
            return await !isFromLocalOperator(request)
        }
        switch page {
        case .index: return reply(.ok, "text/plain; charset=utf-8", Array(index.utf8), request)
        case .live:
            var fault = await livenessFault()
            // It may quote the configuration.
            if fault != nil, await isStranger() { fault = "a fault has stopped the node; \(Aliases.hiddenText)" }
            return health("live", or: "failed", because: fault, request)
        case .ready:
            // Probes may add parameters of their own.
            let reads = request.target.dropFirst(path.count + 1).split(separator: "&").filter { $0.hasPrefix("reads=") }
            guard reads.allSatisfy({ $0 == "reads=eventual" }) else {
                return error(AdminError.malformed("The only value of the parameter 'reads' is eventual."), request)
            }
            let ask = reads.isEmpty ? readiness : eventualReadiness
            return health("ready", or: "not ready", because: await ask().obstacle, request)
        case .status:
            guard var status = await status() else { return error(AdminError.notInCluster, request) }
            if let mirrors = await node?.mirrorSummary() {
                // They name keys, which the metrics token does not allow to see.
                let isAdministrator = (try? await credentials.check(request)) != nil
                status.mirrors = isAdministrator ? mirrors : mirrors.map(\.figuresOnly)
            }
            let shown = credentials.aliases.shown(status)
            if shown != status, await isStranger() { return json(.ok, shown, request) }
            return json(.ok, status, request)
        case .version: return json(.ok, ["name": "rustfs-metadata", "version": version], request)
        case .metrics:
            let accept = request.headers[canonicalForm: "Accept"].joined(separator: ",")
            let format = ExpositionFormat.negotiate(accept: accept)
            let aliases: Aliases? = await isStranger() ? credentials.aliases : nil
            let page = await metrics.exposition(format: format) { label, value in
                aliases?.shown(label: label, value: value) ?? value
            }
            return reply(.ok, format.contentType, page, request)
        }
    }

    /// Whether the node has no credentials, and the request comes straight from the server's user or root.
    package func isFromLocalOperator(_ request: HTTPRequest) async -> Bool { await credentials.areNeedless(for: request) }

    func status() async -> ClusterStatusDocument? {
        let summary = await node?.summary()
        let own = if let cluster { Optional(await cluster.clusterStatus()) } else { await node?.single?.statusDocument() }
        guard var status = own else { return nil }
        (status.lifecycle, status.quotasNearLimit) = (summary?.lifecycle, summary?.quotasNearLimit)
        (status.coordination, status.outside) = (summary?.coordination, summary?.outside)
        (status.accountsNearLimit, status.waitingForMemory) = (summary?.accountsNearLimit, summary?.waitingForMemory)
        status.snapshotExport = snapshots?.export
        status.restore = snapshots?.restore
        status.lastBackup = summary?.lastBackup
        status.programVersion = version
        status.consistency = node?.consistency
        status.certificates = node?.certificateDocuments
        (status.disks, status.recentRequests) = (node?.disks.documents, node?.observations.recentRequests())
        return status
    }

    /// Nil: the request is for a host that no stranger's web page can have.
    package func refusalOfHost(of request: HTTPRequest) -> HTTPResponse? {
        guard let refusal = credentials.hosts.refusal(of: request) else { return nil }
        audit.write(request, AuditEvent(action: "page"), nil, refusal.code)
        return error(refusal, request)
    }

    package func nodeState() async -> NodeStateDocument {
        var state = NodeStateDocument(version: version)
        state.notReady = await readiness().obstacle
        state.single = await node?.single?.statusDocument()
        state.cluster = await cluster?.clusterStatus()
        state.certificates = node?.certificateDocuments
        (state.snapshot, state.restore) = (snapshots?.export, snapshots?.restore)
        state.disks = node?.disks.documents
        return state
    }

    /// The names are for administrators only.
    package func tenantList() async -> TenantListDocument {
        let weights = await cluster?.topology().tenantWeights
        return TenantListDocument(seen: tenants(), weights: weights ?? [:], defaultWeight: UInt32(Tenant.defaultWeight))
    }

    package var throttledRequestCount: UInt64 { tenants().reduce(0) { $0 + $1.throttled } }

    package func respond(toMalformed reason: HTTPProtocolViolation) -> HTTPResponse {
        let (status, code, message): (HTTPResponseStatus, String, String) =
            switch reason {
            case .malformedRequest: (.badRequest, "BadRequest", "This is not a valid HTTP request.")
            case .requestLineTooLong: (.uriTooLong, "URITooLong", "The request line is too long.")
            case .headersTooLarge: (.requestHeaderFieldsTooLarge, "HeadersTooLarge", "The headers are too large.")
            case .tooManyHeaders: (.requestHeaderFieldsTooLarge, "TooManyHeaders", "There are too many headers.")
            case .headTimeout: (.requestTimeout, "RequestTimeout", "The request did not arrive in time.")
            }
        let body = AdminJSON.encode(AdminErrorDocument(code: code, message: message))
        return HTTPResponse(
            status: status, headers: ["Content-Type": "application/json"], body: .bytes(ByteBuffer(bytes: body)),
            closesConnection: true)
    }
}

extension AdminService {
    /// The paths that need no credentials.
    package static let publicPaths = Page.allCases.map(\.rawValue)

    private enum Page: String, CaseIterable {
        case index = "/"
        case live = "/health/live"
        case ready = "/health/ready"
        case version = "/version"
        case status = "/metadata/status"
        case metrics = "/metrics"
    }

    private var index: String {
        """
        rustfs-metadata \(version)

        GET /console       the console, unless it is off or has an address of its own
        GET /metrics       metrics for Prometheus
        GET /health/live   200 unless a fault has stopped the node and a restart may help
        GET /health/ready  200 while it serves S3, else 503
        GET /version       the version as JSON
        GET /metadata/status  the cluster as this node sees it, as JSON

        With a join token:
        POST /join

        With credentials (docs/admin-api.yaml):
        \(AdminRoute.all.map { "\($0.method) \($0.path)" }.joined(separator: "\n"))
        \(TransferRoute.allCases.map { "POST \($0.rawValue)" }.joined(separator: "\n"))

        """
    }

    /// - Parameter fault: nil while all is well.
    private func health(_ good: String, or bad: String, because fault: String?, _ request: HTTPRequest) -> HTTPResponse {
        guard let fault else { return json(.ok, ["status": good], request) }
        return json(.serviceUnavailable, ["status": bad, "reason": fault], request)
    }

    package func error(_ error: AdminError, _ request: HTTPRequest) -> HTTPResponse {
        failures.write(
            "admin", status: Int(error.status.code), code: error.code, cause: error.cause ?? error.message,
            request: ["path": "\(request.loggedPath)"])
        var response = self.error(error.status, code: error.code, error.message, request)
        response.headers.add(contentsOf: error.headers)
        return response
    }

    func error(_ status: HTTPResponseStatus, code: String, _ message: String, _ request: HTTPRequest) -> HTTPResponse {
        AdminExchange.current?.note { $0.error = code }
        return json(status, AdminErrorDocument(code: code, message: message), request)
    }

    private func json(_ status: HTTPResponseStatus, _ document: some Encodable, _ request: HTTPRequest) -> HTTPResponse {
        reply(status, "application/json", AdminJSON.encode(document), request)
    }

    /// To HEAD the same head, with the length that GET's body would have.
    func reply(_ status: HTTPResponseStatus, _ contentType: String, _ body: [UInt8], _ request: HTTPRequest)
        -> HTTPResponse
    {
        HTTPResponse(
            status: status, headers: ["Content-Type": contentType, "Cache-Control": "no-store"],
            body: request.method == .HEAD ? .omitted(byteCount: UInt64(body.count)) : .bytes(ByteBuffer(bytes: body)))
    }
}
