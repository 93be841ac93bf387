package import MetadataState

extension CoordinatedEngine {
    /// Like `canStore(.coordination)`, but not false just because this node is behind or the cluster has only now started.
    package func hasCoordination() async throws(EngineError) -> Bool {
        if canStore(.coordination) { return true }
        _ = try await awaitRead(.linearizable)
        // Members report their versions every second.
        let end = ContinuousClock.now + .seconds(2)
        while !canStore(.coordination), leaderLink?.expectsCoordination == true {
            guard ContinuousClock.now < end, !Task.isCancelled else { throw .olderMembers }
            try? await Task.sleep(for: .milliseconds(20))
        }
        return canStore(.coordination)
    }

    package func requireCoordination() async throws(EngineError) {
        guard try await hasCoordination() else { throw .olderMembers }
    }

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
