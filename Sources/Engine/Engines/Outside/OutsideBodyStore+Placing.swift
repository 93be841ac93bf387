package import BodyIdentity
package import MetadataState

extension OutsideBodyStore {
    func makeWriter(for body: NewBody) async throws(EngineError) -> any ObjectBodyWriter {
        guard let name = try await storeName(for: body) else { return try await local.makeWriter() }
        let byteCountMax = body.byteCount.map { CipherLayout.storedSize(of: min($0, StoredBody.lengthMax)) }
        let account = try await engine().read(.eventual) { reader throws(MetadataReadError) -> String? in
            try reader.bucket(named: body.bucket)?.info(name: body.bucket).owner.canonicalID
        }
        return try await reserve(
            makeBodyID().bornOutside, in: name, forMove: false, byteCountMax: byteCountMax, account: account)
    }

    /// Writes a copy of a body that is queued to move to this store.
    package func makeWriter(copying id: BodyID, to name: String) async throws(EngineError) -> OutsideWriter {
        try await reserve(id, in: name, forMove: true, byteCountMax: try await location(of: id, .eventual)?.length)
    }

    private func storeName(for body: NewBody) async throws(EngineError) -> String? {
        let engine = try engine()
        // Older releases accept every class, so it has no effect until the last member is upgraded.
        if let name = body.storageClass.flatMap(storeName(ofClass:)), try await engine.hasOutsideStores() { return name }
        if try engine.publication.view().outside == nil { return nil }
        let place = try await engine.read(.eventual) { reader throws(MetadataReadError) -> BodyPlace in
            guard let bucket = try reader.bucket(named: body.bucket) else { return .local }
            return try reader.metadata.place(of: bucket)
        }
        return place.store
    }

    private func reserve(
        _ id: BodyID, in name: String, forMove: Bool, byteCountMax: UInt64?, account: String? = nil
    ) async throws(EngineError) -> OutsideWriter {
        let engine = try engine()
        _ = try await verifiedStore(name)
        try await store(named: name).requireSuitableBucket()
        try await requireSharedBucket(store(named: name))
        guard let lineage = try engine.publication.view().outside?.lineage else { throw Self.replaced }
        let (nonce, start) = (UInt64.random(in: 0...UInt64.max), ContinuousClock.now)
        let birth = try await engine.prepareWrite(.reserve(id, store: name, lineage: lineage, nonce: nonce, forMove: forMove))
        let copy = OutsideCopy(store: name, lineage: lineage, nonce: nonce, body: id, birth: birth)
        return OutsideWriter(
            copy, reserved: start, byteCountMax: byteCountMax, account: account, in: try store(named: name), engine)
    }
}
