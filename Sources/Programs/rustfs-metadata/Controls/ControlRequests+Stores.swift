import AdminAPI
import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1
import TextFormats

extension ControlRequests {
    func stores() async throws(AdminError) -> OutsideDocument {
        try await read { reader throws(MetadataReadError) in try stores(in: reader) }
    }

    func stores(in reader: Reader) throws(MetadataReadError) -> OutsideDocument {
        let (state, figures) = (try reader.outsideState(), engine.outside.figures)
        var all = OutsideDocument()
        all.defaultPlace = state?.defaultPlace.name ?? PlaceDocument.local
        all.lineage = state?.lineage.description
        all.inCharge = engine.isInCharge
        (all.cache.capacityBytes, all.cache.bytes) = (figures.cacheByteCountMax, figures.cacheByteCount)
        (all.cache.hits, all.cache.misses) = (figures.cacheHitCount, figures.cacheMissCount)
        all.moves = try moves(state?.moves, in: reader) { _ in true }
        for (settings, seen) in zip(engine.outside.settings.stores, figures.stores) {
            var store = OutsideDocument.Store(settings.name, in: state)
            (store.configured, store.storageClass, store.keepDays) = (true, settings.storageClass, settings.keepDays)
            store.health = seen.problem != nil ? .failing : seen.requestCount == 0 ? .unknown : .ok
            store.problem = seen.problem
            store.warnings = seen.warnings.isEmpty ? nil : seen.warnings
            (store.requests, store.failures, store.corruptReads) = (seen.requestCount, seen.failureCount, seen.corruptionCount)
            store.latencyMicroseconds = seen.latencyMilliseconds.map { UInt64($0 * 1000) }
            if let collection = coordinator.collector.figures[store.name] {
                store.claimed = OutsideDocument.Copies(copies: collection.heldCount, bytes: collection.heldBytes)
                (store.collectorProblem, store.collectorWaiting) = (collection.problem, collection.waiting)
            }
            store.scrub = coordinator.scrub.figures[settings.name].map { ScrubDocument($0, of: settings.name) }
            all.stores.append(store)
        }
        for record in state?.stores ?? [] where !figures.stores.contains(where: { $0.name == record.name }) {
            var store = OutsideDocument.Store(record.name, in: state)
            if store.needed {
                store.problem = "it is in use, but this node's configuration lacks it; add it and restart the node"
            }
            if store.needed || store.released.copies > 0 { all.stores.append(store) }
        }
        return all
    }

    func check(store name: String) async throws(AdminError) -> StoreCheckDocument {
        _ = try configuredStore(name)
        var check = try await answering { () async throws(EngineError) in try await engine.outside.check(name) }
        if check.hasPassed, (try? engine.publication.view())?.outside?[store: name] != nil {
            let problem = await engine.outside.probe(name)
            check.findings.append(
                OutsideStoreCheck.Finding(
                    "marker", problem == nil ? .passed : .failed, problem ?? "this is the bucket that the cluster has used"))
        }
        let steps = check.findings.map {
            StoreCheckDocument.Step(name: $0.name, outcome: $0.outcome.rawValue, detail: $0.detail)
        }
        return StoreCheckDocument(store: name, ok: check.hasPassed, steps: steps)
    }

    func scrub(store name: String) async throws(AdminError) -> ScrubDocument {
        _ = try configuredStore(name)
        let report = try await answering { () async throws(EngineError) in try await coordinator.scrub.scrub(name) }
        return ScrubDocument(report, of: name)
    }

    func sweep(store name: String) async throws(AdminError) {
        _ = try configuredStore(name)
        try await collecting { () async throws(EngineError) in try await coordinator.collector.sweep(name) }
    }

    func confirmDeletion(store name: String) async throws(AdminError) {
        _ = try configuredStore(name)
        try await collecting { () async throws(EngineError) in try await coordinator.collector.confirmDeletion(in: name) }
    }

    func confirmBucket(store name: String) async throws(AdminError) {
        _ = try configuredStore(name)
        try await collecting { () async throws(EngineError) in try await engine.outside.confirmBucket(of: name) }
    }

    func claims() async throws(AdminError) -> ClaimsDocument {
        var all = ClaimsDocument()
        for store in engine.outside.settings.stores.map(\.name) {
            do throws(AdminError) {
                let claims = try await collecting { () async throws(EngineError) in
                    try await coordinator.collector.claims(in: store)
                }
                let lineages = try await collecting { () async throws(EngineError) in
                    try await coordinator.collector.lineages(in: store)
                }
                for (_, claim) in claims {
                    all.claims.append(
                        ClaimsDocument.Claim(
                            name: claim.name, store: store, lineage: "\(claim.lineage)", index: claim.index,
                            accepted: claim.isAccepted))
                }
                all.lineages += lineages.map { ClaimsDocument.Lineage("\($0.lineage)", store: store, role: $0.role) }
            } catch {
                guard error.code == AdminErrorDocument.outsideStore else { throw error }
                all.problems.append(error.message)
            }
        }
        all.lineage = (try? engine.publication.view())?.outside?.lineage.description
        return all
    }

    func dropClaim(_ name: String) async throws(AdminError) {
        let existed = try await collecting { () async throws(EngineError) in try await coordinator.collector.dropClaim(name) }
        guard existed else {
            throw AdminError(.notFound, "NoSuchClaim", "No outside store has the claim '\(name.prefix(128))'.")
        }
    }

    func adopt(lineage text: String) async throws(AdminError) {
        guard let lineage = OutsideID(text) else {
            throw .malformed("'\(text.prefix(64))' is not a lineage: it must be 32 hexadecimal digits.")
        }
        try await collecting { () async throws(EngineError) in try await coordinator.collector.adopt(lineage) }
    }

    func configuredStore(_ name: String) throws(AdminError) -> OutsideSettings.Store {
        let all = engine.outside.settings.stores
        if let store = all.first(where: { $0.name == name }) { return store }
        let names = all.isEmpty ? "none" : all.map(\.name).joined(separator: ", ")
        throw AdminError(
            .notFound, "NoSuchStore", "This node's configuration has no outside store '\(name.prefix(64))'; it has \(names).")
    }

    /// The collector explains its refusals in the error's detail, which `answering` would leave out.
    private func collecting<Value>(_ body: () async throws(EngineError) -> Value) async throws(AdminError) -> Value {
        do { return try await body() } catch {
            if error.code == .preconditionFailed { throw AdminError(.conflict, "Refused", error.sentence) }
            throw AdminError(error, ifUnknown: "Check `rustfs-admin store claims` before you repeat the request.")
        }
    }
}

extension OutsideDocument.Store {
    fileprivate init(_ name: String, in state: OutsideState?) {
        self.init(name)
        guard let state, let record = state[store: name] else { return }
        needed = state.neededStores.contains(name)
        live = OutsideDocument.Copies(copies: record.live.count, bytes: record.live.bytes)
        reserved = OutsideDocument.Copies(copies: record.reserved.count, bytes: record.reserved.bytes)
        released = OutsideDocument.Copies(copies: record.released.count, bytes: record.released.bytes)
    }
}

extension ScrubDocument {
    fileprivate init(_ report: OutsideScrub.Report, of store: String) {
        self.init(store: store, finished: ISODate.text(milliseconds: report.finishedMilliseconds))
        (copies, missing, damaged, stray) = (report.copyCount, report.missingCount, report.damagedCount, report.strayCount)
        findings = report.findings.map { Finding(kind: $0.kind.rawValue, key: $0.key, object: $0.object, claim: $0.claim) }
    }
}
