import AdminAPI
import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1

extension ControlRequests {
    private static let movingBucketCountMax = 20

    func place(of bucket: String?) async throws(AdminError) -> PlaceDocument {
        try await read { reader throws(MetadataReadError) -> PlaceDocument in
            let state = try reader.outsideState()
            let byDefault = state?.defaultPlace ?? BodyPlace.local
            var chosen: BodyPlace? = byDefault
            if let bucket { chosen = try reader.placement(of: try reader.existingBucket(bucket))?.place }
            let effective = chosen ?? byDefault
            var queued = state?.returns
            if let name = effective.store { queued = state?[store: name]?.moves }
            let arriving = try moves(queued, in: reader) { bucket == nil ? $0.place == nil : $0.bucket == bucket }
            return PlaceDocument(
                bucket: bucket, place: chosen?.name ?? PlaceDocument.byDefault, effective: effective.name, moves: arriving)
        }
    }

    func changePlace(of bucket: String?, _ request: PlaceChange) async throws(AdminError) -> PlaceDocument {
        // A mistyped bucket is reported before the check, which takes seconds.
        let before = try await place(of: bucket)
        // Writing the same place again would end the job that is queueing the bucket's bodies.
        if before.place == request.place, !request.move, !before.moves.buckets.isEmpty { return before }
        var target = request.place
        if target == PlaceDocument.byDefault { target = try await place(of: nil).effective }
        guard request.from != target else { throw .malformed("Bodies cannot move from a place to the same place.") }
        let source: BodyPlace? = request.from.map { $0 == PlaceDocument.local ? BodyPlace.local : BodyPlace.store($0) }
        // Moves to a store can be redirected even if this node's configuration lacks it.
        if let name = source?.store, (try? engine.publication.view())?.outside?[store: name] == nil {
            _ = try configuredStore(name)
        }
        if target != PlaceDocument.local {
            let steps = try await check(store: target).steps
            if let step = steps.first(where: { $0.outcome == OutsideStoreCheck.Finding.Outcome.failed.rawValue }) {
                throw AdminError(
                    .conflict, "StoreCheckFailed",
                    "Nothing was changed, because the store \(target) failed its check at '\(step.name)': \(step.detail)")
            }
        }
        let reference = bucket.map { BucketReference(name: $0, requiredOwner: nil) }
        try await answering { () async throws(EngineError) in
            try await engine.outside.place(reference, in: request.place, move: request.move && bucket != nil, from: source)
        }
        var skipped: [String]?
        if request.move, bucket == nil { skipped = try await moveToDefault(from: source) }
        var after = try await place(of: bucket)
        after.skipped = skipped
        return after
    }

    func moves(
        _ queued: BodyCount?, in reader: Reader, ofJobs isWanted: (BucketPlacement) -> Bool
    ) throws(MetadataReadError) -> MovesDocument {
        var moves = MovesDocument()
        guard let queued else { return moves }
        (moves.pending, moves.pendingBytes) = (queued.count, queued.bytes)
        moves.buckets = try reader.queueingBuckets().filter(isWanted).prefix(Self.movingBucketCountMax).map(\.bucket)
        if moves.pending > 0 { moves.problem = coordinator.mover.figures.problem }
        return moves
    }

    /// Starts a move for each bucket that has no place of its own, and returns the others.
    private func moveToDefault(from source: BodyPlace?) async throws(AdminError) -> [String] {
        var skipped: [String] = []
        let names = try await read { reader throws(MetadataReadError) in try reader.buckets().map { $0.name } }
        for name in names {
            do throws(AdminError) {
                let hasOwnPlace = try await read { reader throws(MetadataReadError) -> Bool in
                    try reader.placement(of: try reader.existingBucket(name))?.place != nil
                }
                if hasOwnPlace {
                    skipped.append(name)
                    continue
                }
                try await answering { () async throws(EngineError) in
                    _ = try await engine.write(OutsideChange.place(bucket: name, nil, move: true, from: source))
                }
            } catch {
                // The bucket may have been deleted meanwhile.
                if error.status != .notFound { throw error }
            }
        }
        return skipped
    }
}

extension BodyPlace {
    var name: String { store ?? PlaceDocument.local }
}
