import Engines
import NIOPosix

/// An engine that runs on a single node.
///
/// A write returns once it is durable on disk. Every read sees all earlier writes.
///
/// ```swift
/// let engine = try await LocalMetadataEngine(EngineConfiguration(directory: "data"))
/// try await engine.createBucket("photos")
/// try await engine.putObject("2026/harbour.jpg", in: "photos", .bytes(jpeg))
/// await engine.close()
/// ```
///
/// If a disk write fails, calls in progress throw ``MetadataError/Code/outcomeUnknown``, and later ones throw
/// ``MetadataError/Code/unavailable``. Reads still work. Reopen the engine to find out what was written.
public struct LocalMetadataEngine: MetadataEngine {
    public let core: EngineCore

    /// Opens the data in the directory, or starts empty, and recovers from a crash if necessary.
    ///
    /// - Throws: ``MetadataError/Code/invalidConfiguration``, including when the directory belongs to a cluster node;
    ///   ``MetadataError/Code/inUse``, ``MetadataError/Code/corruption``, ``MetadataError/Code/ioError`` or
    ///   ``MetadataError/Code/noSpace``.
    public init(_ configuration: EngineConfiguration) async throws(MetadataError) {
        try configuration.check()
        do {
            let lock = try await NIOThreadPool.singleton.runIfActive { try EngineOpening.lock(configuration) }
            let engine = try await EngineOpening.local(configuration)
            core = EngineCore(engine, configuration, lock) { await engine.close() }
        } catch { throw MetadataError(opening: error) }
    }
}
