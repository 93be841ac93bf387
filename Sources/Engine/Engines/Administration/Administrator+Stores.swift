import MetadataState

extension Administrator {
    /// Tests everything that the engine assumes of a store. If the cluster has used it before, it must be the same bucket.
    package func check(store name: String) async throws(AdministrationError) -> OutsideStoreCheck {
        try requireConfigured(name)
        var check = try await forwarding { () async throws(EngineError) in try await engine.outside.check(name) }
        if check.hasPassed, isRegistered(name) {
            let problem = await engine.outside.probe(name)
            check.findings.append(
                OutsideStoreCheck.Finding(
                    "marker", problem == nil ? .passed : .failed, problem ?? "this is the bucket that the cluster has used"))
        }
        return check
    }

    package func scrub(store name: String) async throws(AdministrationError) -> OutsideScrub.Report {
        try requireConfigured(name)
        return try await forwarding { () async throws(EngineError) in try await coordinator.scrub.scrub(name) }
    }

    package func sweep(store name: String) async throws(AdministrationError) {
        try requireConfigured(name)
        try await forwarding { () async throws(EngineError) in try await coordinator.collector.sweep(name) }
    }

    package func confirmDeletion(store name: String) async throws(AdministrationError) {
        try requireConfigured(name)
        try await forwarding { () async throws(EngineError) in try await coordinator.collector.confirmDeletion(in: name) }
    }

    package func confirmBucket(store name: String) async throws(AdministrationError) {
        try requireConfigured(name)
        try await forwarding { () async throws(EngineError) in try await engine.confirmBucket(of: name) }
    }

    /// Returns false if no store has such a claim.
    package func dropClaim(_ name: String) async throws(AdministrationError) -> Bool {
        try await forwarding { () async throws(EngineError) in try await coordinator.collector.dropClaim(name) }
    }

    package func adopt(lineage text: String) async throws(AdministrationError) {
        guard let lineage = OutsideID(text) else { throw .malformedLineage(text) }
        try await forwarding { () async throws(EngineError) in try await coordinator.collector.adopt(lineage) }
    }

    func requireConfigured(_ store: String) throws(AdministrationError) {
        let names = engine.outside.settings.stores.map(\.name)
        guard names.contains(store) else { throw .noSuchStore(store, configured: names) }
    }

    /// Whether the cluster has ever used the store.
    func isRegistered(_ store: String) -> Bool { (try? engine.publication.view())?.outside?[store: store] != nil }
}
