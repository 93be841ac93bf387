import BodyIdentity
import Engines
import Logging
import Maintenance
import MetadataState
import NIOCore

/// The outside stores as one restore finds them, and what it has put there.
actor RestoreStores {
    enum Standing: Sendable {
        case usable(any OutsideStore)
        /// Its bucket lacks the marker.
        case foreign(any OutsideStore, reason: String)
        /// It is not asked again, because each request may take until its timeout.
        case silent(reason: String)
        case unconfigured
    }

    /// Of the restored state.
    nonisolated let lineage: OutsideID
    /// Of the stores that the saved or the running state knows.
    nonisolated let ids: [String: OutsideID]
    private let running: OutsideLineages?
    private let settings: OutsideSettings
    private let logger: Logger
    private var standings: [String: Standing] = [:]
    /// Those that have accepted the claim.
    private(set) var claimed: Set<String> = []
    /// One has refused it, because its horizon has passed the state.
    private(set) var isLate = false
    /// Those to which a put was sent, whatever came of it.
    private var touched: [String: any OutsideStore] = [:]
    /// The puts of the owner's claim. Some stores allow only one write per second to a key.
    private var owned: [String: Task<OutsideStoreError?, Never>] = [:]
    /// By store, the lineages that lack copies which no collector can have deleted.
    private var losses: [String: Set<OutsideID>] = [:]

    init(saved: OutsideState?, running: OutsideState?, lineage: OutsideID, _ settings: OutsideSettings, logger: Logger) {
        let records: [OutsideStoreRecord] = (saved?.stores ?? []) + (running?.stores ?? [])
        self.running = running?.lineages
        ids = Dictionary(records.map { ($0.name, $0.id) }) { first, _ in first }
        (self.lineage, self.settings, self.logger) = (lineage, settings, logger)
    }

    var claimName: String? { claimed.isEmpty && owned.isEmpty ? nil : OutsideClaim.name(ofCluster: lineage) }

    /// Those whose bucket lacks the marker.
    var unmarked: [String] { standings.compactMap { if case .foreign = $1 { $0 } else { nil } }.sorted() }

    func standing(of name: String) async -> Standing {
        if let known = standings[name] { return known }
        guard let id = ids[name], let client = settings.stores.first(where: { $0.name == name })?.client else {
            return .unconfigured
        }
        var standing: Standing
        do throws(EngineError) {
            let isOurs = try await OutsideMarker.exists(id, in: client, named: name)
            standing = isOurs ? .usable(client) : .foreign(client, reason: StateClaim.absence(of: id, in: name))
            // A copy of the bucket has the marker too, but not the bodies that the other nodes have written since.
            if isOurs, let running, let stamp = running[store: name].stamp,
                try await !stamp.isShown(in: running.own).run(in: client, named: name)
            {
                standing = .silent(
                    reason:
                        "on this node, the outside store \(name) is an outdated copy of the cluster's bucket. If the original is lost, run `rustfs-admin store confirm-bucket \(name)`"
                )
            }
        } catch { standing = .silent(reason: error.detail) }
        standings[name] = standing
        return standing
    }

    /// Nil if the store is usable.
    func obstacle(in name: String) async -> String? {
        switch await standing(of: name) {
        case .usable: nil
        case .unconfigured: "it is not configured"
        case .foreign: "its bucket was emptied or replaced"
        case .silent(let reason): reason
        }
    }

    func failed(_ name: String, _ error: OutsideStoreError) -> BodySearch.Answer {
        let reason = EngineError(error, store: name).detail
        standings[name] = .silent(reason: reason)
        return .unknown(reason: reason)
    }

    /// A store that does not accept the claim is no obstacle yet: its bodies may be elsewhere too.
    func claim(_ state: OutsideState, at index: UInt64) async {
        let taking = ClaimTaking(restoringAs: lineage, of: state.lineages, at: index)
        for name in state.stores.filter({ $0.live.count > 0 }).map(\.name) {
            if case .usable(let client) = await standing(of: name) {
                touched[name] = client
                do throws(EngineError) {
                    if try await taking.steps(in: name).run(in: client, named: name) {
                        claimed.insert(name)
                    } else {
                        isLate = true
                    }
                } catch {
                    standings[name] = .silent(reason: error.detail)
                    touched[name] = nil
                    await StateClaim.drop(taking.name, in: [name: client], logger)
                }
            }
            if case .silent(let reason)? = standings[name] {
                standings[name] = .silent(reason: "the claim could not be made: \(reason)")
            }
        }
    }

    func prepareDuplicates(in client: any OutsideStore, named name: String) async throws(OutsideStoreError) {
        touched[name] = client
        if owned[name] == nil {
            owned[name] = Task { [key = OutsideClaim.ownerKey(of: lineage)] in
                do throws(OutsideStoreError) { try await client.put(key, ByteBuffer()) } catch { return error }
                return nil
            }
        }
        guard let put = owned[name] else { return }
        let failure = await withTaskCancellationHandler {
            await put.value
        } onCancel: {
            put.cancel()
        }
        if let failure { throw failure }
    }

    /// Before anything counts as lost: a store that denies its marker now may have denied intact segments too.
    func confirmMarkers() async throws(BackupError) {
        for case (let name, .usable) in standings {
            standings[name] = nil
            switch await standing(of: name) {
            case .foreign(_, let reason), .silent(let reason): throw .outsideStore(reason: reason)
            case .usable, .unconfigured: break
            }
        }
    }

    func missed(_ search: BodySearch) {
        let saved = search.saved.copy.flatMap { claimed.contains($0.store) ? $0 : nil }
        for case let copy? in [search.running?.copy, saved] { losses[copy.store, default: []].insert(copy.lineage) }
    }

    /// - Returns: the name of the claim, or nil if no copy was missed.
    func claimLosses() async throws(BackupError) -> String? {
        for (name, lineages) in losses {
            let client = try settings.client(neededBySnapshot: name)
            touched[name] = client
            for key in lineages.flatMap({ OutsideClaim(onLossesIn: $0, restoringAs: lineage).keys }) {
                do throws(OutsideStoreError) { try await client.put(key, ByteBuffer()) } catch {
                    throw .outsideStore(reason: EngineError(error, store: name).detail)
                }
            }
        }
        return losses.isEmpty ? nil : OutsideClaim.name(ofLossesOf: lineage)
    }

    /// Lists the stores for copies that no record here names, such as those of moves after the backup.
    func copies(of bodies: Set<BodyID>) async throws(BackupError) -> [BodyID: [OutsideCopy]] {
        var found: [BodyID: [OutsideCopy]] = [:]
        for (name, id) in ids {
            let standing = await standing(of: name)
            if case .silent(let reason) = standing {
                throw .outsideStore(
                    reason: "\(reason). It may have a missing body. If it is gone for good, point its name at an empty bucket")
            }
            guard case .usable(let client) = standing else { continue }
            do throws(OutsideStoreError) {
                // Twice, because one listing may be wrong. The marker sorts after all copies, so it shows a listing to be complete.
                for _ in 0..<2 {
                    var hasMarker = false
                    try await Self.forEachPage(under: "", in: client) { keys async throws(OutsideStoreError) in
                        if keys.contains(OutsideStoreRecord.markerKey(id)) { hasMarker = true }
                        for case (let copy, 0)? in keys.map({ OutsideCopy.parse($0, store: name) })
                        where bodies.contains(copy.body) && copy.lineage != lineage {
                            found[copy.body, default: []].append(copy)
                        }
                    }
                    guard hasMarker else { throw OutsideStoreError(.failed, "its listing is incomplete") }
                }
            } catch { throw .outsideStore(reason: EngineError(error, store: name).detail) }
        }
        return found
    }

    /// Only when no state of the lineage can come to exist.
    func abandon() async {
        for (name, client) in touched where owned[name] != nil {
            do throws(OutsideStoreError) {
                try await Self.forEachPage(under: OutsideCopy.prefix(of: lineage), in: client) {
                    keys async throws(OutsideStoreError) in
                    let ours = keys.filter { OutsideCopy.parse($0, store: name)?.copy.lineage == lineage }
                    if !ours.isEmpty { _ = try await client.delete(ours) }
                }
            } catch {
                logger.warning(
                    "Copies of a failed restore remain; remove them with `rustfs-admin store adopt`",
                    metadata: ["lineage": "\(lineage)", "store": "\(name)", "error": "\(error)"])
            }
        }
        await StateClaim.drop(OutsideClaim.name(ofCluster: lineage), in: touched, logger)
        await StateClaim.drop(OutsideClaim.name(ofLossesOf: lineage), in: touched.filter { losses[$0.key] != nil }, logger)
    }

    private static func forEachPage(
        under prefix: String, in client: any OutsideStore, _ visit: ([String]) async throws(OutsideStoreError) -> Void
    ) async throws(OutsideStoreError) {
        var last: String?
        repeat {
            let page = try await client.list(prefix: prefix, after: last)
            try await visit(page.entries.map(\.key))
            last = page.isLast ? nil : page.entries.last?.key
        } while last != nil
    }
}
