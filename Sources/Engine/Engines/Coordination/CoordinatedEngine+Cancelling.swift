import MetadataState

extension CoordinatedEngine {
    /// Stops waiting when the task is cancelled, so that a node without a quorum closes at once. The write may still be applied.
    @discardableResult
    func writeUntilCancelled<Request: WriteRequest>(_ request: Request) async throws(EngineError) -> Request.Reply {
        try await untilCancelled { () async throws(EngineError) in try await self.write(request) }
    }

    /// A linearizable scan that stops waiting in the same way.
    func scanUntilCancelled<Value: Sendable>(
        _ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value
    ) async throws(EngineError) -> Value {
        guard !Task.isCancelled else { throw EngineError(.unavailable, "the engine is stopping") }
        _ = try await untilCancelled { () async throws(EngineError) in try await self.awaitRead(.linearizable) }
        return try await scan(.eventual, body)
    }

    private func untilCancelled<Value: Sendable>(
        _ work: @escaping @Sendable () async throws(EngineError) -> Value
    ) async throws(EngineError) -> Value {
        let (results, caller) = AsyncStream.makeStream(of: Result<Value, EngineError>.self)
        Task {
            do throws(EngineError) { caller.yield(.success(try await work())) } catch { caller.yield(.failure(error)) }
            caller.finish()
        }
        for await result in results { return try result.get() }
        throw EngineError(.unknownOutcome, "the engine is stopping")
    }
}
