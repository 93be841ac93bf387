import Addresses
import AdminAPI
import AdminDocuments
import Authorization
import Engines
import Fairness
import Foundation
import GRPCAPI
import GRPCServer
import HTTP1Server
import KeyManagement
import Logging
import MetadataState
import Migration
import Mirroring
import NIOCore
import NIOPosix
import Notifications
import ReplicaCore
import Replication
import RequestLog
import RustFSMetadata
import S3API
import S3Requests
import ServerSettings
import Synchronization
import TLSCertificates
import Telemetry
import UnixSignals
import WebConsole

/// Wires the parts of a node, in the order of their needs, and takes them down in the reverse one. It decides nothing.
struct Server: Sendable {
    let loaded: LoadedConfiguration
    let metrics: PrometheusMetricsFactory
    let trail: AuditTrail
    let requests: RequestHub
    let logger: Logger
    let restart: SelfRestart
    /// See `Recovery`.
    let configurationFault: @Sendable () -> String?

    var configuration: ServerConfiguration { loaded.configuration }

    /// Runs until SIGTERM or SIGINT; the requests in flight are then finished. A second signal ends the process at once, which loses
    /// nothing that was acknowledged.
    @concurrent func run() async throws {
        try await Node(server: self, stop: StopSignal(logger)).run()
    }
}

/// One start and stop of the server.
private struct Node: Sendable {
    let server: Server
    let stop: StopSignal

    private var configuration: ServerConfiguration { server.configuration }
    private var logger: Logger { server.logger }
    private let engineConfiguration: EngineConfiguration
    private let connections: ConnectionLimits
    /// For S3 and gRPC together. The administration has its own, so that operators get through when this is used up.
    private let budget: HTTPBufferBudget
    private let recovery: Recovery

    init(server: Server, stop: StopSignal) {
        (self.server, self.stop) = (server, stop)
        engineConfiguration = EngineConfiguration(server.configuration, logger: server.logger)
        connections = ConnectionLimits(budgeting: server.configuration, server.logger)
        let s3 = server.configuration.s3
        let hasOneAccount = s3.users.allSatisfy { $0.canonicalID == s3.root.canonicalID }
        budget = HTTPBufferBudget(
            byteCountMax: s3.limits.bufferBytesMax, soleAccount: hasOneAccount ? s3.root.canonicalID : nil)
        recovery = Recovery(
            server.restart, stop: stop, probe: ResourceProbe(engineConfiguration),
            configurationFault: server.configurationFault,
            logger: server.logger)
    }

    func run() async throws {
        try await recovery.supervise { try await runOnce() }
    }

    private func runOnce() async throws {
        let lock = try EngineOpening.lock(engineConfiguration)
        if let shortage = DescriptorLimit.shortage(of: ResourceProbe.descriptorCount) { throw shortage }
        // Outgoing requests use these loops, which NIO would otherwise create at their first use.
        _ = MultiThreadedEventLoopGroup.singleton
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: System.coreCount)
        try await ending(with: { try? await loops.shutdownGracefully() }) {
            switch (configuration.metadata.engineType, engineConfiguration.cluster) {
            case (.replicated, let cluster?): try await runReplicated(cluster, on: loops)
            case (.local, _), (.replicated, nil): try await runLocal(on: loops)
            }
        }
        withExtendedLifetime(lock) {}
        logger.info("The server has stopped")
    }

    private func runLocal(on loops: MultiThreadedEventLoopGroup) async throws {
        let secrets = try MasterSecrets.load(configuration)
        let engine = try await EngineOpening.local(engineConfiguration)
        try await run(engine, masterSecrets: secrets, on: loops)
    }

    private func runReplicated(
        _ cluster: ClusterConfiguration, on loops: MultiThreadedEventLoopGroup
    ) async throws {
        let secrets = try MasterSecrets.load(configuration)
        guard let engine = try await EngineOpening.replicated(engineConfiguration, cluster, unless: stop) else { return }
        server.metrics.registerReplication(engine)
        try await run(
            engine, masterSecrets: secrets, on: loops, startPeers: { try await engine.start() },
            leave: { if !recovery.isRestarting { await ClusterJoiner(engineConfiguration).leaveIfReader(engine) } })
    }

    /// - Parameters:
    ///   - startPeers: returns where the node listens for the others of its cluster.
    ///   - leave: runs after the last request, while the engine is still open.
    private func run(
        _ engine: some ServedEngine, masterSecrets loaded: [String]?, on loops: MultiThreadedEventLoopGroup,
        startPeers: @escaping () async throws -> SocketAddress? = { nil }, leave: @escaping () async -> Void = {}
    ) async throws {
        DefaultDataDirectory.noteStart(configuration)
        let masterSecrets: [String]
        do { masterSecrets = try loaded ?? MasterSecrets.create(configuration) } catch {
            await engine.close()
            throw error
        }
        func run<Front: ObjectEngine>(front: (KeyManager) -> Front) async throws {
            let backend = Backend(
                engine, front: front, configuration, masterSecrets: masterSecrets, loops: loops, metrics: server.metrics,
                requests: server.requests, logger: logger)
            let accessLog = NodeAccessLog(server, engine: engine)
            try await ending(with: {
                let watchdog = Task { await endIfBodyDiskHangs(engine) }
                // This ends the writes that still wait for a quorum after their clients have left.
                await backend.close()
                watchdog.cancel()
                await accessLog?.close()
            }) {
                try await serve(backend, on: loops, peers: try await startPeers(), accessLog: accessLog)
                await leave()
            }
        }
        guard let from = configuration.readThrough else { return try await run(front: { _ in engine }) }
        let source: S3Client
        do { source = try await S3Client(from.server) } catch {
            await engine.close()
            throw error
        }
        logger.notice("Buckets are read through from another server", metadata: ["source": "\(from.server.url)"])
        try await run(front: { keys in
            let front = ReadThroughEngine(engine, source: source, buckets: from.buckets, keys: keys, logger: logger)
            engine.workers.start([front.worker])
            return front
        })
    }

    /// The one way in which a part of the node is taken down: `end` runs when `body` has, whether that has returned or thrown.
    private func ending(with end: () async -> Void, _ body: () async throws -> Void) async throws {
        do {
            try await body()
        } catch {
            await end()
            throw error
        }
        await end()
    }

    private func serve(
        _ backend: Backend<some ServedEngine, some ObjectEngine>, on loops: MultiThreadedEventLoopGroup,
        peers: SocketAddress?, accessLog: NodeAccessLog?
    ) async throws {
        let status = NodeStatus()
        let certificates = try NodeCertificates(configuration, peers: backend.coordinator.peerCertificates)
        var access = AccessRequests(store: backend.s3Handler.iam, owners: configuration.s3.owners) { backend.engine.time.now }
        access.s3 = (backend.s3Handler.operations.access, configuration.tls != nil)
        let front = MinIOPaths(before: backend.s3Handler) { [recovery] probe in
            switch probe {
            case .live: return recovery.livenessFault(after: await backend.engine.fault()) == nil
            case .ready: return await status.readiness(of: backend.engine) == .ready
            case .dispensable: return await backend.engine.isDispensable()
            }
        }
        let s3 = HTTPServer(configuration: s3Configuration(certificates), handler: front, eventLoopGroup: loops, logger: logger)
        let listeners = backend.s3Handler.operations.listeners
        // Large bodies are refused below twice the reserve, and the cache of outside stores leaves three times the reserve.
        let copies = BucketCopies(
            directory: engineConfiguration.directory, reservedByteCount: UInt64(engineConfiguration.reservedByteCount) * 5 / 2,
            logger: logger)
        listeners.open(backend.s3Handler.configuration, copies: copies, metrics: server.metrics)
        let history = RequestHistory(server.metrics) { (s3.statistics.bytesReceived, s3.statistics.bytesSent) }
        let (admin, console, disks) = administration(backend, access, history, status, certificates, on: loops)
        await disks.refresh()
        server.metrics.registerHTTPServer("s3") { s3.statistics }
        server.metrics.registerClientMemory(budget)
        let grpc = try grpcServer(backend, certificates, on: loops)
        certificates.s3?.keepRenewed(s3)
        certificates.s3?.keepRenewed(grpc?.server)
        certificates.admin?.keepRenewed(admin)
        certificates.admin?.keepRenewed(console)

        try await ending(with: {
            status.setServing(false)
            listeners.close()
            logger.info("Stopping: waiting for requests in flight to finish")
            let watchdog = Task { await endIfBodyDiskHangs(backend.engine) }
            defer { watchdog.cancel() }
            grpc?.health.stopServing()
            let configured = Duration.seconds(configuration.s3.limits.shutdownTimeoutSeconds)
            let grace = recovery.isRestarting ? min(configured, Recovery.graceDuration) : configured
            async let grpcEnd: Void? = grpc?.server.stop(gracefully: grace)
            await s3.stop(gracefully: grace)
            _ = await grpcEnd
            await console?.stop(gracefully: .seconds(1))
            await admin.stop(gracefully: .seconds(1))
            await KeyUseWriter(backend: backend).finish()
        }) {
            let adminAddresses = try await start(admin, "Admin")
            let s3Addresses = try await start(s3, "S3")
            status.s3Port.store(s3Addresses.first?.port ?? 0, ordering: .relaxed)
            let consoleAddresses = if let console { try await start(console, "Console") } else { adminAddresses }
            let grpcAddresses = if let grpc { try await startGRPC(grpc.server) } else { [SocketAddress]() }
            if let engine = backend.engine as? ReplicatedEngine { advertise(port: grpcAddresses.first?.port, to: engine.node) }
            let hangups = await UnixSignalsSequence(trapping: .sighup)
            // Leaving this scope cancels it and waits for it.
            async let _: Void = certificates.reload(at: hangups, logger: logger)
            let engineWorkers = backend.coordinator.startWorkers(
                engineConfiguration, lifecycle: backend.lifecycle, certificates: certificates.all)
            status.setServing(true)
            let balancing = Balancing(
                engine: backend.engine, gate: backend.gate, addingIDs: { backend.s3Handler.authority.iam.addingIDs(to: $0) },
                s3: s3, grpc: grpc, logger: logger, isStopping: { !status.isServing })
            let watchers = [history.worker, disks.worker, balancing.worker, accessLog?.worker].compactMap { $0 }
            let serverWorkers = backend.engine.workers.start(watchers + workers(backend))
            // They wind down while the last requests finish. The engine waits for them when it closes.
            defer { for group in [engineWorkers, serverWorkers] { group.cancel() } }
            announce(s3: s3Addresses, admin: adminAddresses, console: consoleAddresses, grpc: grpcAddresses, peers: peers)
            accessLog?.start()
            await recovery.watch(backend.engine)
            await drain(status)
        }
    }

    /// The workers that the library does not have.
    private func workers(_ backend: Backend<some ServedEngine, some ObjectEngine>) -> [Worker] {
        let (engine, iam) = (backend.engine, backend.s3Handler.iam)
        let bootstrap = Provisioner(
            wanted: configuration.bootstrap, owner: configuration.s3.owners[0],
            objectOwnership: ObjectOwnership(configuration.s3.objectOwnership), store: iam, engine: engine, logger: logger)
        let deliveries = DeliveryFigures()
        server.metrics.registerNotifications(deliveries)
        let notifier = Notifier(engine: engine, region: configuration.s3.region, figures: deliveries, logger: logger)
        var workers = [bootstrap.worker, MasterSecrets.worker(iam, of: engine, server.metrics, logger)]
        workers.append(KeyUseWriter(backend: backend).worker)
        if let engine = engine as? ReplicatedEngine {
            workers += SupplyWatch(engine: engine, keys: backend.keys, logger: logger).workers
            workers += backend.s3Handler.configuration.levels.workers(of: engine)
        }
        return workers + EventTargets(configuration).all.map(notifier.worker) + backend.mirrors.flatMap(\.workers)
    }

    /// Keeps serving while load balancers notice that the node is not ready. A node that restarts itself cannot serve anyway.
    private func drain(_ status: NodeStatus) async {
        let seconds = configuration.s3.limits.drainSeconds
        guard seconds > 0, !recovery.isRestarting else { return }
        status.setServing(false)
        try? await Task.sleep(for: .seconds(seconds))
    }

    /// - Parameter name: the endpoint's; in small letters the section of its configuration.
    private func start(_ server: TCPServer<some ServerPart>, _ name: String) async throws -> [SocketAddress] {
        do {
            return try await server.start()
        } catch {
            throw EndpointError(name: name, reason: "\(error)")
        }
    }

    /// A default address that is taken does not keep the node from starting: its configuration may be older than this endpoint.
    private func startGRPC(_ server: GRPCServer) async throws -> [SocketAddress] {
        do {
            return try await start(server, "gRPC")
        } catch  where configuration.grpc.isDefault {
            logger.warning("The server is running without gRPC", metadata: ["reason": "\(error)"])
            return []
        }
    }

    /// - Parameter port: of the gRPC endpoint; nil if there is none.
    private func advertise(port: Int?, to node: RaftNode) {
        var endpoint: NetworkAddress?
        if let port, let host = configuration.grpc.address?.host {
            let peer = node.ownAddress.flatMap { try? NetworkAddress(ofPeer: $0) }
            endpoint = configuration.grpc.advertising.endpoint(bound: NetworkAddress(host: host, port: port), peer: peer)
        }
        node.announce(endpoint: endpoint?.description, usesTLS: configuration.tls != nil)
    }

    /// What people and scripts read: exactly these lines on standard output.
    private func announce(
        s3: [SocketAddress], admin: [SocketAddress], console: [SocketAddress], grpc: [SocketAddress], peers: SocketAddress?
    ) {
        let scheme = configuration.tls == nil ? "http" : "https"
        for address in s3 { LogBacklog.standardOutput.write("S3 endpoint: \(scheme)://\(address.authority)") }
        let adminScheme = configuration.admin.tls == nil ? "http" : "https"
        for address in admin { LogBacklog.standardOutput.write("Admin endpoint: \(adminScheme)://\(address.authority)") }
        for address in console where configuration.console.isEnabled {
            LogBacklog.standardOutput.write("Console: \(adminScheme)://\(address.authority)/console/")
        }
        for address in grpc { LogBacklog.standardOutput.write("gRPC endpoint: \(address.authority)") }
        if let peers { LogBacklog.standardOutput.write("Peer endpoint: \(peers.authority)") }
        LogBacklog.standardOutput.write("ready")
        logger.info("The server is ready", metadata: ["s3": "\(s3.map(\.authority))", "admin": "\(admin.map(\.authority))"])
    }

    /// A shutdown waits for the threads and files of the bodies, which a disk that hangs never gives back.
    private func endIfBodyDiskHangs(_ engine: some ServedEngine) async {
        while (try? await Task.sleep(for: .seconds(5))) != nil {
            guard engine.bodies.isDiskStuck else { continue }
            logger.error("The disk of mx_path hangs: exiting without a clean shutdown")
            LogBacklog.standardError.flush(within: .milliseconds(500))
            _exit(1)
        }
    }
}

extension Node {
    /// - Returns: `console` is nil unless that has an address of its own.
    private func administration(
        _ backend: Backend<some ServedEngine, some ObjectEngine>, _ access: any AccessAdministration,
        _ history: RequestHistory,
        _ status: NodeStatus, _ certificates: NodeCertificates, on loops: MultiThreadedEventLoopGroup
    ) -> (admin: HTTPServer, console: HTTPServer?, disks: DiskWatch) {
        var observed = AdministeredNode(
            configuration, coordinator: backend.coordinator, lifecycle: backend.lifecycle, exporter: backend.exporter,
            restorer: backend.restorer, keys: backend.keys, budget: budget, certificates: certificates.all,
            mirrors: backend.mirrors)
        observed.observations.loaded = server.loaded
        observed.observations.recentRequests = { history.recent }
        observed.observations.isMasterKeyMissing = { backend.s3Handler.iam.isMasterKeyMissing }
        let traces = Traces(server.requests, logger: logger)
        observed.observations.traces = traces
        server.metrics.registerCollector { [.gauge("active_traces", "Traces that watch this node.", traces.count)] }
        let node = observed
        server.metrics.registerCollector { await node.samples() }
        server.metrics.registerCollector { node.workerSamples() + node.disks.samples }
        server.metrics.registerCollector { node.certificateSamples() + node.mirrorSamples() }
        func service(at address: NetworkAddress) -> AdminService {
            AdminService(
                version: Version.ofBuild, metrics: server.metrics,
                readiness: { await status.readiness(of: backend.engine) },
                eventualReadiness: { await status.readiness(of: backend.engine, forEventualReads: true) },
                livenessFault: { recovery.livenessFault(after: await backend.engine.fault()) },
                node: node, access: access, tenants: { TenantDocument.all(backend.gate.figures) },
                credentials: AdminCredentials(
                    configuration, at: address, masterSecret: backend.s3Handler.configuration.masterSecrets.first, logger),
                requests: server.requests, logger: logger)
        }
        func listener(_ handler: some HTTPRequestHandler, at address: NetworkAddress) -> HTTPServer {
            HTTPServer(
                configuration: adminConfiguration(address, certificates), handler: handler, eventLoopGroup: loops,
                logger: logger)
        }
        let admin = configuration.admin.address
        service(at: admin).answerReportCalls()
        service(at: admin).answerTraceCalls()
        guard configuration.console.isEnabled else { return (listener(service(at: admin), at: admin), nil, node.disks) }
        let own = configuration.console.address
        var settings = ConsoleSettings(configuration, logger) { status.s3Port.load(ordering: .relaxed) }
        settings.heldBodyCount = { backend.engine.bodies.heldCount }
        let console = ConsoleService(
            settings, authority: backend.s3Handler.authority, s3: backend.s3Handler,
            admin: service(at: own ?? admin), history: history, trail: server.trail, logger: logger)
        server.metrics.registerCollector { console.signInSamples }
        guard let own else { return (listener(console, at: admin), nil, node.disks) }
        return (listener(service(at: admin), at: admin), listener(console, at: own), node.disks)
    }

    private func adminConfiguration(_ address: NetworkAddress, _ certificates: NodeCertificates) -> HTTPServerConfiguration {
        var http = HTTPServerConfiguration(host: address.host, port: address.port)
        http.limits.connectionCountMax = connections.admin
        http.limits.connectionCountMaxPerAddress = connections.adminPerAddress(
            configuration, hasProbes: address == configuration.admin.address)
        http.limits.trustedProxies = TrustedProxies(configuration.s3.trustedProxies)
        // A page is small.
        http.limits.heldByteCountMax = 32 << 20
        http.tls = certificates.admin?.serverTLS
        return http
    }

    /// - Returns: nil: the configuration has switched it off.
    private func grpcServer(
        _ backend: Backend<some ServedEngine, some ObjectEngine>, _ certificates: NodeCertificates,
        on loops: MultiThreadedEventLoopGroup
    ) throws -> (server: GRPCServer, health: GRPCHealth)? {
        guard let address = configuration.grpc.address else { return nil }
        let limits = configuration.s3.limits
        var grpc = GRPCServerConfiguration(host: address.host, port: address.port, tls: certificates.s3?.serverTLS)
        grpc.requests = self.server.requests
        grpc.limits.connectionCountMax = connections.grpc
        grpc.limits.connectionCountMaxPerAddress = limits.connectionCountMaxPerAddress
        grpc.limits.trustedProxies = TrustedProxies(configuration.s3.trustedProxies)
        grpc.limits.budget = budget
        // A transaction with all the bodies that it may have, and as much again of what is said of them.
        grpc.limits.messageByteCountMax = 2 * MetadataOperation.transactionByteCountMax
        let shared = backend.s3Handler
        let metadata = MetadataService(
            shared.operations.objects, coordinator: backend.coordinator, authority: shared.authority,
            limits: shared.configuration.limits,
            failures: shared.failures)
        let health = GRPCHealth(["": .serving, MetadataService<LocalEngine>.name: .serving])
        let server = GRPCServer(
            configuration: grpc,
            services: [try metadata.service(), health.service]
                + (try GRPCReflection(descriptorSets: [MetadataProtos.descriptorSet]).serviceList),
            eventLoopGroup: loops, logger: logger)
        self.server.metrics.registerGRPCServer { server.statistics }
        return (server, health)
    }

    private func s3Configuration(_ certificates: NodeCertificates) -> HTTPServerConfiguration {
        let s3 = configuration.s3
        var http = HTTPServerConfiguration(host: s3.address.host, port: s3.address.port)
        http.tls = certificates.s3?.serverTLS
        http.limits.requestLineByteCountMax = s3.limits.requestLineBytesMax
        http.limits.headersByteCountMax = s3.limits.headerBytesMax
        http.limits.headerCountMax = s3.limits.headerCountMax
        http.limits.connectionCountMax = connections.s3
        http.limits.connectionCountMaxPerAddress = s3.limits.connectionCountMaxPerAddress
        http.limits.trustedProxies = TrustedProxies(s3.trustedProxies)
        http.limits.budget = budget
        http.limits.alwaysCollectedByteCountMax = 16 << 10
        http.timeouts.head = .seconds(s3.limits.headTimeoutSeconds)
        http.timeouts.idle = .seconds(s3.limits.idleTimeoutSeconds)
        http.timeouts.sendWindow = .seconds(s3.limits.readTimeoutSeconds)
        return http
    }
}

/// An endpoint could not start.
private struct EndpointError: Error, CustomStringConvertible {
    let name: String
    let reason: String

    var description: String {
        let section = name.lowercased()
        let places = "\(section).address, RUSTFS_\(section.uppercased())_ADDRESS or --\(section)-address"
        return "\(name) endpoint: \(reason); change it with \(places)"
            + (section == "grpc" ? " (off disables the endpoint)" : "")
    }
}

/// Whether requests are accepted, as the readiness page tells it.
private final class NodeStatus: Sendable {
    /// 0 until the S3 endpoint listens.
    let s3Port = Atomic<Int>(0)
    private let serving = Atomic<Bool>(false)
    var isServing: Bool { serving.load(ordering: .acquiring) }
    func setServing(_ value: Bool) { serving.store(value, ordering: .releasing) }

    func readiness(of engine: some ServedEngine, forEventualReads: Bool = false) async -> AdminService.Readiness {
        guard isServing else { return .notReady("the server is starting or stopping") }
        return await engine.readiness(forEventualReads: forEventualReads)
    }
}

extension SocketAddress {
    /// As in a URL: an IPv6 address in brackets.
    fileprivate var authority: String {
        let host = ipAddress ?? "localhost"
        let port = port.map { ":\($0)" } ?? ""
        return (host.contains(":") ? "[\(host)]" : host) + port
    }
}

extension Logger {
    fileprivate init(label: String, level: Logger.Level) {
        self.init(label: label)
        logLevel = level
    }
}
