import Engines
import MetadataState

/// Where bodies larger than 128 KiB are kept. See <doc:OutsideStores>.
public enum StoragePlace: Sendable, Hashable {
    /// In files on every node.
    case local
    /// In the outside store with this name.
    case store(String)

    init(_ place: BodyPlace) { self = place.store.map { .store($0) } ?? .local }

    var stored: BodyPlace { if case .store(let name) = self { .store(name) } else { .local } }
}

/// The state of the outside stores, and of the bodies that are moving.
public struct OutsideStatus: Sendable, Hashable {
    /// A store of this node's configuration.
    public struct Store: Sendable, Hashable {
        public var name: String
        /// Why this node's latest requests to the store failed, or `nil` if they did not.
        public var problem: String?
        /// The number of bodies in use there.
        public var bodyCount: UInt64
        /// The size of those bodies.
        public var byteCount: UInt64
        /// The size of the bodies that are no longer in use, and not deleted yet.
        public var releasedByteCount: UInt64
        /// Why this node fails to delete those bodies, or `nil`. In a cluster, only the leader deletes.
        public var deletionProblem: String?
    }

    public var stores: [Store]
    /// The place of the buckets that have none of their own.
    public var defaultPlace: StoragePlace
    /// Whether any move is unfinished.
    public var isMoving: Bool
    /// The number of bodies that are queued to move. A large bucket's bodies are queued gradually.
    public var queuedMoveCount: UInt64
    /// Why moves fail on this node, or `nil`. In a cluster, only the leader moves bodies.
    public var moveProblem: String?
}

extension MetadataEngine {
    /// Sets where a bucket's new large bodies go. A store must pass ``checkStore(_:)`` when it is first used.
    ///
    /// Setting the place that the bucket already has leaves a running move alone, unless `movingBodies` starts a new one.
    /// So a program can set its places at every start.
    ///
    /// - Parameters:
    ///   - place: The place, or `nil` to follow the default.
    ///   - bucket: An existing bucket.
    ///   - movingBodies: Whether the existing bodies move there too. They move in the background, also after the engine is
    ///     reopened, and stay readable meanwhile.
    /// - Throws: ``MetadataError/Code/noSuchBucket``, ``MetadataError/Code/invalidArgument`` if the store is not configured, or
    ///   ``MetadataError/Code/unavailable`` if it cannot be used.
    public func setPlace(_ place: StoragePlace?, of bucket: String, movingBodies: Bool = false) async throws(MetadataError) {
        let command = PlaceCommand(bucket: bucket, place: place?.stored, move: movingBodies)
        _ = try await administering { () async throws(AdministrationError) in try await administrator.setPlace(command) }
    }

    /// Sets where new large bodies go in the buckets that have no place of their own. Existing bodies stay where they are.
    public func setDefaultPlace(_ place: StoragePlace) async throws(MetadataError) {
        let command = PlaceCommand(bucket: nil, place: place.stored)
        _ = try await administering { () async throws(AdministrationError) in try await administrator.setPlace(command) }
    }

    /// Returns the bucket's own place, or `nil` if it follows ``OutsideStatus/defaultPlace``.
    ///
    /// - Throws: ``MetadataError/Code/noSuchBucket``.
    public func getPlace(of bucket: String) async throws(MetadataError) -> StoragePlace? {
        let place = try await administering { () async throws(AdministrationError) in
            try await administrator.ownPlace(of: bucket)
        }
        return place.map { StoragePlace($0) }
    }

    /// Returns the state of the outside stores, without making a request to any of them.
    public func getOutsideStatus() async throws(MetadataError) -> OutsideStatus {
        let state = try await answering { () async throws(EngineError) in try await engine.view(.linearizable).outside }
        let stores = engine.outside.figures.stores.map { store in
            let record = state?[store: store.name]
            return OutsideStatus.Store(
                name: store.name, problem: store.problem, bodyCount: record?.live.count ?? 0,
                byteCount: record?.live.bytes ?? 0,
                releasedByteCount: record?.released.bytes ?? 0,
                deletionProblem: core.coordinator.collector.figures[store.name]?.problem)
        }
        let queuedCount = state?.moves.count ?? 0
        return OutsideStatus(
            stores: stores, defaultPlace: StoragePlace(state?.defaultPlace ?? .local),
            isMoving: queuedCount > 0 || (state?.jobCount ?? 0) > 0, queuedMoveCount: queuedCount,
            moveProblem: core.coordinator.mover.figures.problem)
    }
}
