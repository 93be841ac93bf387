package import Engines
import Foundation
package import KeyValueStore
package import Logging
package import MetadataState

/// Keeps collectors from deleting the outside bodies of a saved state, for a snapshot file or for the cluster made from one.
///
/// It writes nothing to the log, so it works without a leader and without an engine.
package struct StateClaim: Sendable {
    package enum Holder: Sendable {
        /// Its creation time, in milliseconds UTC.
        case file(created: UInt64)
        case restoredState(lineage: OutsideID)
    }

    /// A silent store must not hold up a shutdown, or the report of a failure.
    private static let dropDurationMax = Duration.seconds(10)

    private let taking: ClaimTaking
    /// Those that hold live copies.
    private let stores: [(record: OutsideStoreRecord, client: any OutsideStore)]

    var name: String { taking.name }
    var storeCount: Int { stores.count }

    /// Blocks, but sends no request.
    ///
    /// - Returns: nil if the state has never had an outside store.
    /// - Throws: `.outsideStore` if the settings lack a store that the state needs.
    package static func of(
        _ snapshot: RocksDBSnapshot, for holder: Holder, _ settings: OutsideSettings
    ) throws(BackupError) -> StateClaim? {
        let machine = try BackupError.records { () throws(MetadataStoreFailure) in try MetadataStateMachine(loading: snapshot) }
        guard let outside = machine.outside else { return nil }
        var stores: [(record: OutsideStoreRecord, client: any OutsideStore)] = []
        for name in outside.neededStores {
            let client = try settings.client(neededBySnapshot: name)
            if let record = outside[store: name], record.live.count > 0 { stores.append((record, client)) }
        }
        let taking =
            switch holder {
            case .file(let created): ClaimTaking(backup: makeName(created), of: outside.lineages, at: machine.appliedIndex)
            case .restoredState(let lineage): ClaimTaking(restoringAs: lineage, of: outside.lineages, at: machine.appliedIndex)
            }
        return StateClaim(taking: taking, stores: stores)
    }

    /// The date is only for operators. The random part makes the name unique.
    private static func makeName(_ created: UInt64) -> String {
        let text: String = Date(timeIntervalSince1970: Double(created) / 1000).formatted(.iso8601)
        let date: String = text.filter { $0.isLetter || $0.isNumber }
        return "\(BackupFormat.claimPrefix)\(date)-\(OutsideID.random().description.prefix(12))"
    }

    /// Call `drop` if this fails: a request may have taken effect without an answer.
    ///
    /// - Returns: with `skipsLost`, the stores whose bucket is a different one, or in which the claim came too late. A store that
    ///   does not answer is never among them.
    /// - Throws: `.outsideStore`, `.collected`, `.stopped`.
    @discardableResult
    package func take(skipsLost: Bool = false) async throws(BackupError) -> Set<String> {
        var lost: Set<String> = []
        for (record, client) in stores {
            let refusal: BackupError?
            do throws(EngineError) { refusal = try await take(in: client, record) } catch {
                if Task.isCancelled { throw .stopped }
                let advice = name.hasPrefix(BackupFormat.claimPrefix) ? ". For a short-lived backup, pass --without-claim" : ""
                throw .outsideStore(reason: "the claim could not be made: \(error.detail)\(advice)")
            }
            guard let refusal else { continue }
            guard skipsLost else { throw refusal }
            lost.insert(record.name)
        }
        return lost
    }

    private func take(in client: any OutsideStore, _ record: OutsideStoreRecord) async throws(EngineError) -> BackupError? {
        guard try await OutsideMarker.exists(record.id, in: client, named: record.name) else {
            let marker = OutsideStoreRecord.markerKey(record.id)
            return .outsideStore(
                reason:
                    "the outside store \(record.name) is not the one that holds the snapshot's bodies: its bucket lacks \(marker). Check its url, bucket and prefix"
            )
        }
        let isWhole = try await taking.steps(in: record.name).run(in: client, named: record.name)
        return isWhole ? nil : .collected(store: record.name)
    }

    /// After a failure, even in a cancelled task. A claim that stays wastes space, so the log names it.
    package func drop(_ logger: Logger) async {
        let drops = stores.map { store in Task { await drop(in: store.client, named: store.record.name, logger) } }
        let limit = Task {
            try? await Task.sleep(for: Self.dropDurationMax)
            for task in drops { task.cancel() }
        }
        for task in drops { await task.value }
        limit.cancel()
    }

    private func drop(in client: any OutsideStore, named store: String, _ logger: Logger) async {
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
