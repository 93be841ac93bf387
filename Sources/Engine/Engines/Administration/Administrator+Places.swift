package import KeyValueStore
package import MetadataState

/// A change of where large bodies go.
package struct PlaceCommand: Sendable {
    /// Nil stands for the cluster's default.
    let bucket: String?
    /// With nil, the bucket follows the default.
    let place: BodyPlace?
    /// Whether the existing bodies move too. For the default, those of all buckets that follow it do.
    let move: Bool
    /// Limits the move to the bodies that are in this place or queued to it.
    let source: BodyPlace?

    package init(bucket: String?, place: BodyPlace?, move: Bool = false, from source: BodyPlace? = nil) {
        (self.bucket, self.place, self.move, self.source) = (bucket, place, move, source)
    }
}

/// Where the large bodies of a bucket, or of all buckets that follow the default, go now.
package struct CurrentPlace: Sendable {
    /// Nil if the bucket follows the default.
    package let chosen: BodyPlace?
    package let byDefault: BodyPlace
    /// Those of the buckets whose bodies are still being queued for a move.
    package let queueing: [BucketPlacement]

    package init(of bucket: String?, in reader: MetadataReader<RocksDBSnapshot>) throws(MetadataReadError) {
        byDefault = try reader.outsideState()?.defaultPlace ?? .local
        if let bucket {
            chosen = try reader.placement(of: try reader.existingBucket(bucket))?.place
        } else {
            chosen = byDefault
        }
        queueing = try reader.queueingBuckets().filter { bucket == nil ? $0.place == nil : $0.bucket == bucket }
    }
}

extension Administrator {
    /// Returns nil if the bucket follows the default.
    package func ownPlace(of bucket: String) async throws(AdministrationError) -> BodyPlace? {
        try await read { reader throws(MetadataReadError) in try reader.placement(of: try reader.existingBucket(bucket))?.place
        }
    }

    /// Sets a place, once its store has passed the check. Setting the same place again leaves a running move alone.
    ///
    /// - Parameter rechecks: whether to check the store even if the cluster has used it before.
    /// - Returns: the buckets that a move to the default has skipped, because they have a place of their own.
    @discardableResult
    package func setPlace(_ command: PlaceCommand, rechecks: Bool = false) async throws(AdministrationError) -> [String] {
        // A mistyped bucket is reported before the check, which takes seconds.
        let before = try await read { reader throws(MetadataReadError) in try CurrentPlace(of: command.bucket, in: reader) }
        if before.chosen == command.place, !command.move, !before.queueing.isEmpty { return [] }
        let target = command.place ?? before.byDefault
        guard command.source != target else { throw .moveToSamePlace }
        // Moves to a store can be redirected even if this node's configuration lacks it.
        if let name = command.source?.store, !isRegistered(name) { try requireConfigured(name) }
        if let name = target.store, rechecks || !isRegistered(name),
            let failure = try await check(store: name).findings.first(where: { $0.outcome == .failed })
        {
            throw .storeFailedCheck(name, failure)
        }
        if let name = command.place?.store {
            try requireConfigured(name)
            _ = try await forwarding { () async throws(EngineError) in try await engine.verifiedStore(name, afresh: true) }
        }
        guard let bucket = command.bucket else {
            try await write(OutsideChange.placeDefault(target))
            return command.move ? try await moveToDefault(from: command.source) : []
        }
        // Writing the same place again would end the job that is queueing the bucket's bodies.
        try await place(bucket, in: command.place, move: command.move, from: command.source) {
            command.move || $0 != command.place
        }
        return []
    }

    /// Starts a move for each bucket that has no place of its own, and returns the others.
    private func moveToDefault(from source: BodyPlace?) async throws(AdministrationError) -> [String] {
        var skipped: [String] = []
        let names = try await read { reader throws(MetadataReadError) in try reader.buckets().map { $0.name } }
        for name in names {
            do throws(AdministrationError) {
                let hasStarted = try await place(name, in: nil, move: true, from: source) { $0 == nil }
                if !hasStarted { skipped.append(name) }
            } catch {
                // The bucket may have been deleted meanwhile.
                guard case .engine(let cause) = error, cause.code == .noSuchBucket else { throw error }
            }
        }
        return skipped
    }

    /// Writes a bucket's place if its present one meets the condition, and returns whether it did. If another command changes
    /// the place in between, it decides again.
    @discardableResult
    private func place(
        _ bucket: String, in place: BodyPlace?, move: Bool, from source: BodyPlace?, if condition: (BodyPlace?) -> Bool
    ) async throws(AdministrationError) -> Bool {
        while true {
            let old = try await ownPlace(of: bucket)
            guard condition(old) else { return false }
            let change = OutsideChange.amendPlace(bucket: bucket, place, move: move, from: source, expected: old)
            if try await write(change) == 1 { return true }
        }
    }
}
