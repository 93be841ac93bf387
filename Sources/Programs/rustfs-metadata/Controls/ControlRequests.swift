import AdminAPI
import AdminDocuments
import Engines
import HTTP1Server
import KeyValueStore
import MetadataState
import ServerSettings
import TextFormats

/// Shows and changes buckets' settings, quotas, lifecycle, leases, released bodies and outside stores for administrators.
/// Each subject has a file in this folder.
struct ControlRequests: ControlAdministration {
    typealias Reader = MetadataReader<RocksDBSnapshot>

    /// The status page must answer even while the disk does not.
    private static let summaryPatience = Duration.milliseconds(250)
    private static let summaryQuotaCountMax = 100
    /// As in the alerts `MetadataQuotaNearlyFull` and `MetadataAccountNearLimit`.
    private static let nearLimitPercent: UInt64 = 90

    let engine: any ServedEngine
    let worker: LifecycleWorker
    let coordinator: Coordinator
    let owners: [Owner]
    let isLifecycleEnabled: Bool
    let readThrough: Set<String>
    let rootID: String
    let iamByteCountMax: UInt64
    let budget: HTTPBufferBudget

    init(
        _ backend: Backend<some ServedEngine, some ObjectEngine>, _ configuration: ServerConfiguration, budget: HTTPBufferBudget
    ) {
        self.budget = budget
        rootID = configuration.s3.root.canonicalID
        iamByteCountMax = UInt64(configuration.s3.iamBytesPerAccount)
        engine = backend.engine
        worker = backend.lifecycle
        coordinator = backend.coordinator
        owners = configuration.s3.owners
        isLifecycleEnabled = configuration.lifecycle.isEnabled
        readThrough = Set(configuration.readThrough?.buckets ?? [])
    }

    var leaseService: LeaseService { coordinator.leases }

    func summary() async -> ControlSummary? {
        // A task group would wait for a read that cannot be cancelled.
        let (results, result) = AsyncStream<ControlSummary?>.makeStream()
        let reading = Task {
            let found: ControlSummary? = try? await read(.eventual) { reader throws(MetadataReadError) in
                try summary(in: reader)
            }
            result.yield(found)
        }
        let timer = Task {
            try? await Task.sleep(for: Self.summaryPatience)
            result.yield(nil)
        }
        defer { for task in [reading, timer] { task.cancel() } }
        var iterator = results.makeAsyncIterator()
        return await iterator.next() ?? nil
    }

    private func summary(in reader: Reader) throws(MetadataReadError) -> ControlSummary {
        let status = try lifecycle(in: reader)
        var outside = try stores(in: reader)
        // Findings name objects, and the status page needs no credentials.
        for index in outside.stores.indices { outside.stores[index].scrub?.findings = [] }
        let nearLimit = try quotas(in: reader).filter { $0.usedPercent >= Self.nearLimitPercent }.prefix(
            Self.summaryQuotaCountMax)
        let accounts = try accountUse(in: reader).filter { $0.usedPercent >= Self.nearLimitPercent }
        let counts = try coordination(in: reader)
        return (
            status, Array(nearLimit), counts, outside.stores.isEmpty ? nil : outside,
            Array(accounts.prefix(Self.summaryQuotaCountMax)), budget.waitingCount
        )
    }

    func coordination(in reader: Reader) throws(MetadataReadError) -> CoordinationDocument {
        let state = try reader.coordination() ?? CoordinationState(censusKey: [])
        return CoordinationDocument(
            leases: state.leaseCount, expiredLeases: state.expiredLeaseCount,
            releasedBodies: try reader.releaseQueues().map(\.count).reduce(0, +), censusRunning: !state.censusKey.isEmpty,
            partTasks: UInt64(try reader.partTasks(countMax: 1000).count))
    }

    func read<Value: Sendable>(
        _ options: ReadOptions = .linearizable, _ body: @escaping @Sendable (Reader) throws(MetadataReadError) -> Value
    ) async throws(AdminError) -> Value {
        try await answering { () async throws(EngineError) in
            try await engine.scan(options) { reader throws(MetadataReadError) in try body(reader.metadata) }
        }
    }

    /// Runs a write, unless a member could not read it.
    func change(_ body: () async throws(EngineError) -> Void) async throws(AdminError) {
        try await answering { () async throws(EngineError) in
            _ = try await engine.awaitRead(.linearizable)
            guard engine.canStore(.controls) else { throw .olderMembers }
            try await body()
        }
    }

    func answering<Value>(_ body: () async throws(EngineError) -> Value) async throws(AdminError) -> Value {
        do { return try await body() } catch { throw AdminError(error, ifUnknown: "It is safe to repeat the request.") }
    }

    func milliseconds(_ time: String) throws(AdminError) -> UInt64 {
        guard let milliseconds = ISODate.milliseconds(WrittenTime.rfc3339(time) ?? time) else {
            throw .malformed("'\(time.prefix(64))' is not a valid time; use one with a time zone, like 2026-12-24T18:00:00Z.")
        }
        return milliseconds
    }
}

extension MetadataReader<RocksDBSnapshot> {
    func existingBucket(_ name: String) throws(MetadataReadError) -> BucketRecord {
        guard let record = try bucket(named: name) else { throw .failed(.noSuchBucket) }
        return record
    }

    /// Of all accounts, in the order of their names.
    func buckets(
        after name: String = "", countMax: Int = .max, where isWanted: (BucketRecord) -> Bool = { _ in true }
    ) throws(MetadataReadError) -> [(name: String, record: BucketRecord)] {
        var found: [(name: String, record: BucketRecord)] = []
        var cursor = try cursor(in: KeySchema.buckets, from: KeySchema.bucket(name) + [0], to: [0xFF])
        while cursor.isValid, found.count < countMax {
            let record = try cursor.decodeValue(BucketRecord.decode)
            if isWanted(record) { found.append((String(decoding: cursor.copiedKey, as: UTF8.self), record)) }
            try cursor.step()
        }
        return found
    }
}
