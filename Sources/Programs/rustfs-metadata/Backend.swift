import AdminAPI
import AdminDocuments
import Authorization
import Backup
import Encryption
import Engines
import Fairness
import KeyManagement
import KeyValueStore
import Logging
import MetadataState
import Mirroring
import NIOCore
import NIOPosix
import Notifications
import ReplicaCore
import Replication
import RequestLog
import S3API
import ServerSettings
import SharedOperations
import Telemetry

/// An engine as the server runs it.
protocol ServedEngine: CoordinatedEngine, BackedUpEngine {
    /// Whether a load balancer should send requests here.
    func readiness(forEventualReads: Bool) async -> AdminService.Readiness
    /// An operator has asked for its clients to move elsewhere.
    func isDraining() async -> Bool
    /// By `Tenant.label`.
    var tenantWeights: [String: Int] { get }
    /// Nil while it takes writes, or only waits for others.
    func fault() async -> EngineStop?
    /// Called once.
    func makeRestorer(logger: Logger) -> SnapshotRestorer
    /// Figures of the key-value store, for metrics.
    var storeFigures: [KeyValueStoreStatistic] { get }
    /// Finishes the writes that wait, and closes the stores.
    func close() async
}

/// What stands behind the S3 endpoint: the engine and the service over it.
struct Backend<Engine: ServedEngine, Front: ObjectEngine>: Sendable {
    let s3Handler: S3Service<Front>
    let engine: Engine
    let exporter: BackupExporter
    let restorer: SnapshotRestorer
    let lifecycle: LifecycleWorker
    let coordinator: Coordinator
    let keys: KeyManager
    let mirrors: [Mirror]
    /// It stays empty if the configuration turns it off.
    let gate: TenantGate

    private let hashingThreads: NIOThreadPool

    /// - Parameters:
    ///   - front: the engine as clients see it: itself, or with a source that it reads through.
    ///   - masterSecrets: see `MasterSecrets`.
    init(
        _ engine: Engine, front: (KeyManager) -> Front, _ configuration: ServerConfiguration, masterSecrets: [String],
        loops: MultiThreadedEventLoopGroup, metrics: PrometheusMetricsFactory, requests: RequestHub, logger: Logger
    ) {
        self.engine = engine
        (engine as? ReplicatedEngine)?.node.report(.check, among: .check)
        var source = engine.backupSource
        source.masterKey = MasterSecrets.carried(masterSecrets, configuration)
        exporter = BackupExporter(source, program: "rustfs-metadata \(Version.ofBuild)", logger: logger)
        restorer = engine.makeRestorer(logger: logger)
        hashingThreads = NIOThreadPool(numberOfThreads: System.coreCount)
        hashingThreads.start()
        let accounts = [configuration.s3.root] + configuration.s3.users
        let credentials = accounts.map { account in
            S3Credential(
                accessKey: account.accessKey, secretKey: account.secretKey,
                owner: Owner(canonicalID: account.canonicalID, displayName: account.displayName))
        }
        var service = S3ServiceConfiguration(region: configuration.s3.region, credentials: S3CredentialStore(credentials))
        let gateSettings = GateSettings(configuration)
        let gate = TenantGate(gateSettings ?? GateSettings())
        self.gate = gate
        if let gateSettings {
            service.gate = gate
            service.turns = engine.makeTurns(
                between: credentials.map(\.owner), gate, gateSettings, loops: loops, hashing: hashingThreads)
        }
        service.weights = engine.gates.weights
        metrics.registerGate(gate, work: engine.gates)
        service.clock = { engine.time.now }
        service.domains = S3Domains(configuration.s3.domains)
        service.acceptsAnyRegion = configuration.s3.requiredRegion == nil
        service.crossOriginRules = CORSConfiguration(allowingAllFrom: configuration.s3.corsOrigins)
        service.acceptsHost = configuration.s3HostCheck
        service.iamByteCountMax = configuration.s3.iamBytesPerAccount
        service.acceptsSignatureVersion2 = configuration.s3.acceptsSignatureVersion2
        service.objectOwnership = ObjectOwnership(configuration.s3.objectOwnership)
        service.masterSecrets = masterSecrets
        service.allowsCustomerKeysWithoutTLS = configuration.encryption.allowsCustomerKeysWithoutTLS
        service.lifecycleDay = LifecycleDay(milliseconds: 1000 * UInt64(configuration.lifecycle.daySeconds))
        coordinator = Coordinator(engine, logger: logger)
        service.webIdentities = WebIdentities(configuration.openID, logger: logger)
        service.notificationTargets = EventTargets(configuration)
        if let replication = configuration.metadata.replication {
            service.levels = LevelSettings(replication)
            service.levels.warnIfDefeated(logger)
            metrics.registerCollector { AnsweredLevel.samples }
        }
        let sealingKeys = IAMStore(
            engine: engine, accounts: service.credentials, sealer: SecretSealer(masterSecrets: masterSecrets))
        let keys = KeyManager(configuration.encryption, sealingKeys: sealingKeys, logger: logger)
        self.keys = keys
        mirrors = Mirror.all(in: configuration, of: engine, keys: keys, logger: logger)
        engine.workers.start([keys.worker])
        // In a bucket that is read through, an expired object would come back from the source.
        let (isEnabled, readThrough) = (configuration.lifecycle.isEnabled, configuration.readThrough?.buckets ?? [])
        lifecycle = LifecycleWorker(
            day: service.lifecycleDay, logger: logger, skips: { !isEnabled || readThrough.contains($0) },
            checkKey: { await keys.problem(with: $0) })
        metrics.registerKeys(keys)
        metrics.registerOutsideStores(coordinator)
        let hashing = S3HashingPool(threads: hashingThreads)
        metrics.registerHashing(hashing)
        s3Handler = S3Service(
            engine: front(keys), configuration: service,
            hashing: hashing, keys: keys, logger: logger, requests: requests)
        coordinator.leases.callers.answer { [weak authority = s3Handler.authority] in await authority?.accepts($0) ?? false }
        metrics.registerEngine(engine, owners: Set(accounts.map(\.canonicalID)).sorted())
        restorer.tryKeys { [weak keys] in
            keys.map { KeyTrial($0, masterSecrets: masterSecrets) { configuration.backupPasswords().compactMap { $0 } } }
        }
        restorer.mergeAccess(
            with: IdentityMerger(masterSecrets: masterSecrets) { UInt64(clamping: LineLogHandler.wallClock()) })
        (engine as? ReplicatedEngine)?.answerKeyCalls { [weak keys] in await keys?.keyringHas(fingerprint: $0) }
    }

    func close() async {
        await exporter.close()
        // A cluster's engine closes its own, whose last step may end only when the replica stops.
        if engine is LocalEngine { await restorer.close() }
        await engine.close()
        try? await hashingThreads.shutdownGracefully()
    }
}

extension ObjectOwnership {
    init(_ configured: ServerConfiguration.S3.ObjectOwnership) {
        self =
            switch configured {
            case .bucketOwnerEnforced: .bucketOwnerEnforced
            case .bucketOwnerPreferred: .bucketOwnerPreferred
            case .objectWriter: .objectWriter
            }
    }
}
