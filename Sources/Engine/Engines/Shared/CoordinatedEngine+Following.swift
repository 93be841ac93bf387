package import MetadataState

/// For programs that follow the change feed in the server's own process.
extension CoordinatedEngine {
    /// By name.
    package func cursors(read options: ReadOptions) async throws(EngineError) -> [String: CommitPosition] {
        try await read(options) { reader throws(MetadataReadError) in try reader.metadata.cursors() }
    }
}
