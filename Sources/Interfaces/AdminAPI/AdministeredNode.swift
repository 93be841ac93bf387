import AdminDocuments
package import Backup
package import Engines
package import HTTP1Server
package import KeyManagement
import KeyValueStore
import MetadataState
package import Mirroring
package import Replication
package import ServerSettings
package import TLSCertificates
import TextFormats

/// The parts of a running server that the routes work with.
///
/// Each file in `Operations` extends it with the conversions between its documents and the engine's types. The rules of a
/// command belong in the `Administrator`, which the library shares.
package struct AdministeredNode: Sendable {
    typealias Reader = Administrator.Reader

    let coordinator: Coordinator
    let lifecycleWorker: LifecycleWorker
    let exporter: BackupExporter
    let restorer: SnapshotRestorer
    let keys: KeyManager
    let budget: HTTPBufferBudget
    let certificates: [any WatchedCertificates]
    let mirrors: [Mirroring.Mirror]
    let leaderMirrors = LeaderMirrors()
    let configuration: ServerConfiguration
    /// The accounts of the configuration, the root account first.
    let owners: [Owner]
    /// The buckets that are read through from another server.
    let readThrough: Set<String>
    package let disks: DiskWatch
    package var observations = ServerObservations()

    package init(
        _ configuration: ServerConfiguration, coordinator: Coordinator, lifecycle: LifecycleWorker, exporter: BackupExporter,
        restorer: SnapshotRestorer, keys: KeyManager, budget: HTTPBufferBudget, certificates: [any WatchedCertificates],
        mirrors: [Mirroring.Mirror]
    ) {
        self.configuration = configuration
        self.coordinator = coordinator
        lifecycleWorker = lifecycle
        self.exporter = exporter
        self.restorer = restorer
        self.keys = keys
        self.budget = budget
        self.certificates = certificates
        self.mirrors = mirrors
        disks = DiskWatch(configuration, cluster: coordinator.engine as? ReplicatedEngine)
        owners = configuration.s3.owners
        readThrough = Set(configuration.readThrough?.buckets ?? [])
    }

    var engine: any CoordinatedEngine { coordinator.engine }
    var administrator: Administrator { Administrator(coordinator) }
    /// Nil in a cluster.
    var single: LocalEngine? { engine as? LocalEngine }
    /// Nil on a single node.
    var replicated: ReplicatedEngine? { engine as? ReplicatedEngine }

    var consistency: ClusterStatusDocument.Consistency? {
        guard replicated != nil, let settings = configuration.metadata.replication else { return nil }
        return ClusterStatusDocument.Consistency(
            read: settings.readConsistency.rawValue, write: settings.writeConsistency.rawValue,
            maxPermissionAgeMs: settings.permissionAgeMillisecondsMax)
    }

    func read<Value: Sendable>(
        _ options: ReadOptions = .linearizable, _ body: @escaping @Sendable (Reader) throws(MetadataReadError) -> Value
    ) async throws(AdminError) -> Value {
        try await administering { () async throws(AdministrationError) in try await administrator.read(options, body) }
    }

    /// Runs a command that is safe to repeat, and translates its error.
    func administering<Value>(_ body: () async throws(AdministrationError) -> Value) async throws(AdminError) -> Value {
        do { return try await body() } catch { throw AdminError(error, ifUnknown: "It is safe to repeat the request.") }
    }

    /// The display name, if it identifies the account.
    func accountName(_ id: String) -> String {
        guard let name = owners.first(where: { $0.canonicalID == id })?.displayName, !name.isEmpty else { return id }
        return owners.contains { $0.displayName == name && $0.canonicalID != id } ? id : name
    }

    func milliseconds(_ time: String) throws(AdminError) -> UInt64 {
        guard let milliseconds = ISODate.milliseconds(WrittenTime.rfc3339(time) ?? time) else {
            throw .malformed("'\(time.prefix(64))' is not a valid time; use one with a time zone, like 2026-12-24T18:00:00Z.")
        }
        return milliseconds
    }
}
