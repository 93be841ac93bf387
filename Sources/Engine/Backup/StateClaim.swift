import Engines
import Foundation
import KeyValueStore
import Logging
import Maintenance
import MetadataState
import TextFormats

/// Keeps collectors from deleting the outside bodies of a saved state while a snapshot file needs them.
///
/// Taking it writes nothing to the log, so it works without a leader and without an engine.
struct StateClaim: Sendable {
    /// A silent store must not hold up a shutdown, or the report of a failure.
    private static let dropDurationMax = Duration.seconds(10)

    private let taking: ClaimTaking
    private let lineages: OutsideLineages
    /// Marks a claim that ends with its backup, and names the node. Empty for a lasting claim.
    private let suffix: String
    /// Those that hold live copies.
    private let stores: [(record: OutsideStoreRecord, client: any OutsideStore)]

    var name: String { taking.name }

    /// Blocks, but sends no request.
    ///
    /// - Parameters:
    ///   - created: the time of the file, in milliseconds UTC.
    ///   - node: is given for a claim that lasts only while that node writes the backup.
    /// - Returns: nil if the state has never had an outside store.
    /// - Throws: `.outsideStore` if the settings lack a store that the state needs.
    static func of(
        _ snapshot: RocksDBSnapshot, created: UInt64, whileRunningOn node: UInt64?, _ settings: OutsideSettings
    ) throws(BackupError) -> StateClaim? {
        let machine = try BackupError.records { () throws(MetadataStoreFailure) in try MetadataStateMachine(loading: snapshot) }
        guard let outside = machine.outside else { return nil }
        var stores: [(record: OutsideStoreRecord, client: any OutsideStore)] = []
        for name in outside.neededStores {
            let client = try settings.client(neededBySnapshot: name)
            if let record = outside[store: name], record.live.count > 0 { stores.append((record, client)) }
        }
        let suffix = node.map { "-running-\($0)" } ?? ""
        let taking = ClaimTaking(backup: makeName(created) + suffix, of: outside.lineages, at: machine.appliedIndex)
        return StateClaim(taking: taking, lineages: outside.lineages, suffix: suffix, stores: stores)
    }

    /// The date is only for operators. The random part makes the name unique.
    private static func makeName(_ created: UInt64) -> String {
        let date = S3Timestamp(milliseconds: created).basicISO8601
        return "\(BackupFormat.claimPrefix)\(date)-\(OutsideID.random().description.prefix(12))"
    }

    /// Call `drop` if this fails: a request may have taken effect without an answer.
    ///
    /// - Returns: with `skipsLost`, the stores whose bucket has neither the marker nor a body of the state's lineages.
    /// - Throws: `.outsideStore`, `.collected`, `.stopped`.
    func take(skipsLost: Bool) async throws(BackupError) -> Set<String> {
        var lost: Set<String> = []
        for (record, client) in stores {
            var refusal: BackupError?
            do throws(EngineError) {
                if try await OutsideMarker.exists(record.id, in: client, named: record.name) {
                    let isWhole = try await taking.steps(in: record.name).run(in: client, named: record.name)
                    if !isWhole { refusal = .collected(store: record.name) }
                } else if skipsLost, try await !hasBodies(in: client, named: record.name) {
                    lost.insert(record.name)
                } else {
                    refusal = .outsideStore(reason: Self.absence(of: record.id, in: record.name))
                }
            } catch {
                if Task.isCancelled { throw .stopped }
                throw .outsideStore(
                    reason: "the claim could not be made: \(error.detail). A backup with --self-contained needs none")
            }
            if let refusal { throw refusal }
        }
        return lost
    }

    /// What `take` has placed. Nil if no store is left.
    func omitting(_ lost: Set<String>) -> StateClaim? {
        let rest = stores.filter { !lost.contains($0.record.name) }
        return rest.isEmpty ? nil : StateClaim(taking: taking, lineages: lineages, suffix: suffix, stores: rest)
    }

    /// Drops the claims that this node's crashed backups have left. No file relies on them, and a node runs one backup at a time.
    func dropLeftovers(_ logger: Logger) async {
        for (record, client) in stores where !suffix.isEmpty {
            let surveys = (try? await LineageSurvey.all.run(in: client, named: record.name)) ?? []
            let ours = Set(surveys.flatMap(\.claims).filter { $0.holder == lineages.own }.map(\.name))
            for other in ours where other != name && other.hasPrefix(BackupFormat.claimPrefix) && other.hasSuffix(suffix) {
                await Self.drop(other, in: client, named: record.name, logger)
            }
        }
    }

    private func hasBodies(in client: any OutsideStore, named store: String) async throws(EngineError) -> Bool {
        for lineage in [lineages.own] + lineages[store: store].others.map(\.id) {
            if try await LineageSurvey.hasBodies(in: lineage).run(in: client, named: store) { return true }
        }
        return false
    }

    static func absence(of id: OutsideID, in store: String) -> String {
        "the outside store \(store) is not the one that holds the snapshot's bodies: its bucket lacks \(OutsideStoreRecord.markerKey(id)). Check its url, bucket and prefix"
    }

    func note(in outside: BodyRouter) {
        for store in stores { outside.noteSoon(taking.claim, in: store.record.name) }
    }

    func drop(_ logger: Logger) async {
        await Self.drop(name, in: Dictionary(stores.map { ($0.record.name, $0.client) }) { first, _ in first }, logger)
    }

    /// After a failure, even in a cancelled task. A claim that stays wastes space, so the log names it.
    static func drop(_ name: String, in stores: [String: any OutsideStore], _ logger: Logger) async {
        let drops = stores.map { store in Task { await drop(name, in: store.value, named: store.key, logger) } }
        let limit = Task {
            try? await Task.sleep(for: Self.dropDurationMax)
            for task in drops { task.cancel() }
        }
        for task in drops { await task.value }
        limit.cancel()
    }

    private static func drop(_ name: String, in client: any OutsideStore, named store: String, _ logger: Logger) async {
        do throws(EngineError) { _ = try await OutsideClaim.drop(name).run(in: client, named: store) } catch {
            logger.warning(
                "An unused claim may remain; remove it with `rustfs-admin store drop-claim`",
                metadata: ["claim": "\(name)", "store": "\(store)", "error": "\(error)"])
        }
    }
}

extension OutsideSettings {
    func client(neededBySnapshot name: String) throws(BackupError) -> any OutsideStore {
        guard let store = stores.first(where: { $0.name == name }) else {
            throw .outsideStore(
                reason:
                    "the snapshot needs the outside store \(name), which is not configured. Add it to `stores` under that name (`rustfs-metadata restore` needs --config)"
            )
        }
        return store.client
    }
}
