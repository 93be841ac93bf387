package import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1
import TextFormats

extension AdminRoute {
    static let listStores = AdminRoute(.GET, "/stores", action: "list-stores", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.stores())
    }

    static let checkStore = AdminRoute(.POST, "/stores/{id}/check", action: "check-store", audit: .always, hasBody: true) {
        call throws(AdminError) in
        _ = try RequestFields(call.body, known: [])
        return AdminJSON.encode(try await call.node.check(store: String(call.pathID)))
    }

    static let scrubStore = AdminRoute(.POST, "/stores/{id}/scrub", action: "scrub-store", audit: .always, hasBody: true) {
        call throws(AdminError) in
        _ = try RequestFields(call.body, known: [])
        return AdminJSON.encode(try await call.node.scrub(store: String(call.pathID)))
    }

    static let sweepStore = collectorCommand("/stores/{id}/sweep", action: "sweep-store") {
        administrator, name throws(AdministrationError) in
        try await administrator.sweep(store: name)
    }

    static let confirmDeletion = collectorCommand("/stores/{id}/confirm-deletion", action: "confirm-deletion") {
        administrator, name throws(AdministrationError) in
        try await administrator.confirmDeletion(store: name)
    }

    static let confirmBucket = collectorCommand("/stores/{id}/confirm-bucket", action: "confirm-bucket") {
        administrator, name throws(AdministrationError) in
        try await administrator.confirmBucket(store: name)
    }

    /// Sends many requests to the stores.
    static let listClaims = AdminRoute(.GET, "/claims", action: "list-claims", audit: .withCredentials, refusesCrossSite: true)
    {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.claims())
    }

    static let dropClaim = AdminRoute(
        .POST, "/claims/drop", action: "drop-claim", audit: .always, hasBody: true,
        event: { call, _ in
            guard let name = try? RequestFields(call.body, known: ["name"]).text("name") else { return nil }
            return AuditEvent(action: "drop-claim", target: "claim=\(name.prefix(128))")
        }
    ) { call throws(AdminError) in
        try await call.node.dropClaim(try RequestFields(call.body, known: ["name"]).text("name"))
        return AdminJSON.encode(OutcomeDocument.done)
    }

    static let adoptLineage = collectorCommand("/lineages/{id}/adopt", action: "adopt-lineage") {
        administrator, name throws(AdministrationError) in
        try await administrator.adopt(lineage: name)
    }

    /// Makes a route whose only argument is in its path.
    private static func collectorCommand(
        _ path: String, action: String,
        _ run: @escaping @Sendable (Administrator, String) async throws(AdministrationError) -> Void
    ) -> AdminRoute {
        AdminRoute(.POST, path, action: action, audit: .always, hasBody: true) { call throws(AdminError) in
            _ = try RequestFields(call.body, known: [])
            let administrator = try call.node.administrator
            do throws(AdministrationError) { try await run(administrator, String(call.pathID)) } catch {
                throw AdminError(collecting: error)
            }
            return AdminJSON.encode(OutcomeDocument.done)
        }
    }
}

extension AdministeredNode {
    package func stores() async throws(AdminError) -> OutsideDocument {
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
        all.moves = moves(state?.moves, queueing: try reader.queueingBuckets())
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
        let check = try await administering { () async throws(AdministrationError) in try await administrator.check(store: name)
        }
        let steps = check.findings.map {
            StoreCheckDocument.Step(name: $0.name, outcome: $0.outcome.rawValue, detail: $0.detail)
        }
        return StoreCheckDocument(store: name, ok: check.hasPassed, steps: steps)
    }

    func scrub(store name: String) async throws(AdminError) -> ScrubDocument {
        let report = try await administering { () async throws(AdministrationError) in
            try await administrator.scrub(store: name)
        }
        return ScrubDocument(report, of: name)
    }

    func claims() async throws(AdminError) -> ClaimsDocument {
        var all = ClaimsDocument()
        for store in engine.outside.settings.stores.map(\.name) {
            do throws(EngineError) {
                let claims = try await coordinator.collector.claims(in: store)
                let lineages = try await coordinator.collector.lineages(in: store)
                for (_, claim) in claims {
                    all.claims.append(
                        ClaimsDocument.Claim(
                            name: claim.name, store: store, lineage: "\(claim.lineage)", index: claim.index,
                            accepted: claim.isAccepted))
                }
                all.lineages += lineages.map { ClaimsDocument.Lineage("\($0.lineage)", store: store, role: $0.role) }
            } catch {
                guard error.code == .outsideStore || error.code == .outsideStoreFull else {
                    throw AdminError(collecting: .engine(error))
                }
                all.problems.append(error.sentence)
            }
        }
        all.lineage = (try? engine.publication.view())?.outside?.lineage.description
        return all
    }

    func dropClaim(_ name: String) async throws(AdminError) {
        do throws(AdministrationError) { if try await administrator.dropClaim(name) { return } } catch {
            throw AdminError(collecting: error)
        }
        throw AdminError(.notFound, "NoSuchClaim", "No outside store has the claim '\(name.prefix(128))'.")
    }
}

extension AdminError {
    /// The collector explains its refusals in the error's detail, which the words for S3's clients would leave out.
    fileprivate init(collecting error: AdministrationError) {
        if case .engine(let cause) = error, cause.code == .preconditionFailed {
            self.init(.conflict, "Refused", cause.sentence)
        } else {
            self.init(error, ifUnknown: "Check `rustfs-admin store claims` before you repeat the request.")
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
