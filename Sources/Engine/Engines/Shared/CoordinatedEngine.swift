package import MetadataState
package import NIOPosix

/// An engine of two halves: a coordinator, which orders the writes and decides when a read may proceed (a group writer on a
/// single node, consensus in a cluster), and the views that the applied writes are published as. What the operations make of the
/// two is here.
///
/// Reads take the newest view and run where their caller is, as long as the store can answer from memory.
package protocol CoordinatedEngine: ObjectEngine where BodyReader == VersionReader {
    var publication: EnginePublication { get }
    var outside: BodyRouter { get }
    /// Where reads run that may need the disk.
    var readThreads: NIOThreadPool { get }
    var gates: WorkGates { get }
    var workers: WorkerRunner { get }
    /// The one way to ask what time it is for anything that is stored, expires or is deleted. Never suspends nor blocks.
    var time: TimeBounds { get }
    /// Whether `time` comes from a single clock, which nothing can outvote.
    var hasOneClock: Bool { get }
    var deadlines: DeadlineClock { get }
    /// Nil on a single node.
    var leaderLink: (any LeaderLink)? { get }

    /// Calls `completion` once, when the write is durable and in the published view, or has failed; on a thread that must not be
    /// kept. A write that was refused by the state has an outcome, too. An eventual write has none if it is only durable on the
    /// leader.
    /// - Parameter waitedMilliseconds: how much of its timeout the write has already used.
    func submit(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency, waitedMilliseconds: UInt64,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void)

    /// The newest view, if it is known without waiting that it is what the read asks for.
    func viewAtHand(_ options: ReadOptions) throws(EngineError) -> EngineView?
}

extension CoordinatedEngine {
    /// Whether this node does the work that one node does for all: it is the leader, or a single node.
    package var isInCharge: Bool { workers.isInCharge() }
    /// The engine's own files. `makeBodyWriter` and `makeBodyReader` also reach outside stores.
    package var bodies: any BodyStore { outside.ownFiles }

    @inline(__always)
    package func submit(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) { submit(payload, consistency: consistency, waitedMilliseconds: 0, completion: completion) }

    /// Reads bodies wherever they are. The caller keeps them from being deleted, through `bodies.lifetimes`.
    package func makeBodyReader(for purpose: BodyReadPurpose) -> any StoredBodyReader {
        outside.makeReader(for: purpose) { _ = try await self.view(.linearizable) }
    }

    package func outsideStore(ofClass storageClass: String) -> String? { outside.storeName(ofClass: storageClass) }

    package func mustWait(toRead options: ReadOptions) throws(EngineError) -> Bool { try viewAtHand(options) == nil }

    /// Waits for a view that is what the read asks for.
    /// - Throws: `.staleRead`, `.timeout`, `.unavailable`.
    package func view(_ options: ReadOptions) async throws(EngineError) -> EngineView {
        if let view = try viewAtHand(options) { return view }
        _ = try await awaitRead(options)
        // The newest one: it contains the index that was confirmed.
        return try publication.view()
    }
}
