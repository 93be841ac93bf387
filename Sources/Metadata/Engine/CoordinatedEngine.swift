package import NIOCore
package import NIOPosix
package import ObjectDataStore
package import StoredBodies

/// An engine of two halves: a coordinator, which orders the writes and decides when a read may proceed (a group writer on a
/// single node, consensus in a cluster), and the views that the applied writes are published as. What the operations make of the
/// two is here.
///
/// Reads take the newest view and run where their caller is, as long as the store can answer from memory.
package protocol CoordinatedEngine: MetadataEngine where BodyReader == LocalObjectBodyReader {
    var publication: EnginePublication { get }
    var bodies: ObjectDataStore { get }
    var lifetimes: BodyLifetimes { get }
    /// Where reads run that may need the disk.
    var readThreads: NIOThreadPool { get }
    /// Gives what `bodies` cannot; nil on a single node.
    var bodyFallback: (any BodyFallback)? { get }
    /// The one way to ask what time it is for anything that is stored, expires or is deleted. Never suspends nor blocks.
    var time: TimeBounds { get }

    /// Deletes bodies that nothing refers to or will refer to, wherever they are.
    func deleteOrphans(_ ids: [BodyID]) async

    /// Calls `completion` once, when the write is durable and in the published view, or has failed; on a thread that must not be
    /// kept. A write that was refused by the state has an outcome, too. An eventual write has none if it is only durable on the
    /// leader.
    func write(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<MetadataOutcome?, MetadataError>) -> Void)

    /// The newest view, if it is known without waiting that it is what the read asks for.
    func viewAtHand(_ options: ReadOptions) throws(MetadataError) -> EngineView?
}

extension CoordinatedEngine {
    package func mustWait(toRead options: ReadOptions) throws(MetadataError) -> Bool { try viewAtHand(options) == nil }

    /// Waits for a view that is what the read asks for.
    /// - Throws: `.staleRead`, `.timeout`, `.unavailable`.
    package func view(_ options: ReadOptions) async throws(MetadataError) -> EngineView {
        if let view = try viewAtHand(options) { return view }
        _ = try await awaitRead(options)
        // The newest one: it contains the index that was confirmed.
        return try publication.view()
    }
}

/// Where the bytes of a stored body come from that this node's own store cannot give.
package protocol BodyFallback: Sendable {
    /// Up to `maxByteCount` bytes from `offset`, at least one.
    ///
    /// - Parameters:
    ///   - offset: below the body's length.
    ///   - error: why the store does not give them.
    /// - Throws: `.unavailable` where no node has the body now; else what `error` means.
    func read(
        _ body: StoredBody, at offset: UInt64, maxByteCount: Int, after error: ObjectDataStoreError
    ) async throws(MetadataError) -> ByteBuffer
}
