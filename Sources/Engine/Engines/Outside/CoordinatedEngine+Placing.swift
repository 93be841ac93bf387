package import BodyIdentity
package import MetadataState
import RequestLog

/// Chooses the place of a new body, and logs what an outside store needs before the first byte is written.
extension CoordinatedEngine {
    package func makeBodyWriter(for body: NewBody) async throws(EngineError) -> any ObjectBodyWriter {
        guard let name = try await storeName(for: body) else { return try await bodies.makeWriter(expecting: body.byteCount) }
        let byteCountMax = body.byteCount.map { CipherLayout.storedSize(of: min($0, StoredBody.lengthMax)) }
        let account = try await read(.eventual) { reader throws(MetadataReadError) -> String? in
            try reader.bucket(named: body.bucket)?.info(name: body.bucket).owner.canonicalID
        }
        return try await reserve(
            bodies.makeBodyID().bornOutside, in: name, forMove: false, byteCountMax: byteCountMax, account: account)
    }

    /// Writes a copy of a body that is queued to move to this store.
    package func makeBodyWriter(copying id: BodyID, to name: String) async throws(EngineError) -> OutsideWriter {
        try await reserve(id, in: name, forMove: true, byteCountMax: try await outside.location(of: id)?.length)
    }

    /// Writes a new body that takes the place of a shared one, for `ReplaceBody`.
    func makeBodyWriter(replacing body: StoredBody, in name: String) async throws(EngineError) -> OutsideWriter {
        try await reserve(bodies.makeBodyID().bornOutside, in: name, forMove: false, byteCountMax: body.length)
    }

    private func storeName(for body: NewBody) async throws(EngineError) -> String? {
        if let name = body.storageClass.flatMap(outside.storeName(ofClass:)) { return name }
        if try publication.view().outside == nil { return nil }
        let place = try await read(.eventual) { reader throws(MetadataReadError) -> BodyPlace in
            guard let bucket = try reader.bucket(named: body.bucket) else { return .local }
            return try reader.metadata.place(of: bucket)
        }
        return place.store
    }

    private func reserve(
        _ id: BodyID, in name: String, forMove: Bool, byteCountMax: UInt64?, account: String? = nil
    ) async throws(EngineError) -> OutsideWriter {
        let waiting = Phase.outsideStore.enter()
        defer { waiting.end() }
        _ = try await verifiedStore(name)
        try await outside.store(named: name).requireSuitableBucket()
        try await requireSharedBucket(outside.store(named: name))
        guard let lineage = try publication.view().outside?.lineage else { throw BodyRouter.replaced }
        let (nonce, start) = (UInt64.random(in: 0...UInt64.max), ContinuousClock.now)
        let birth = try await prepareWrite(.reserve(id, store: name, lineage: lineage, nonce: nonce, forMove: forMove))
        let copy = OutsideCopy(store: name, lineage: lineage, nonce: nonce, body: id, birth: birth)
        return OutsideWriter(
            copy, reserved: start, byteCountMax: byteCountMax, account: account, in: try outside.store(named: name), self)
    }

    /// Deletes every copy of a new body that no record names or will name.
    func discardUnnamed(_ id: BodyID) async {
        guard id.isBornOutside else { return await bodies.discard([id]) }
        // A reservation that cannot be released now expires.
        _ = try? await prepareWrite(.discard(id))
    }

    // MARK: Stores

    /// The store, registered if it was not yet, and known to be the bucket that the state means.
    /// - Parameter afresh: reads the marker now, instead of relying on the last probe.
    package func verifiedStore(_ name: String, afresh: Bool = false) async throws(EngineError) -> any OutsideStore {
        let store = try outside.store(named: name)
        if try publication.view().outside?[store: name] == nil { try await register(store) }
        try await outside.verifyMarker(of: store, afresh: afresh)
        return store
    }

    /// The marker comes first, so that the state never has an id without one. If nodes race, the first entry decides.
    private func register(_ store: WatchedStore) async throws(EngineError) {
        guard try await view(.linearizable).outside?[store: store.name] == nil else { return }
        try await OutsideMarker.put(store.proposedID, in: store, named: store.name)
        try await prepareWrite(.register(store: store.name, id: store.proposedID, lineage: .random()))
    }
}
