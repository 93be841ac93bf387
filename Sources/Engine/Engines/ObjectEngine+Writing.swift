package import MetadataState
import RequestLog

/// The typed forms of `write`. A new operation needs no line here or in any engine.
extension ObjectEngine {
    package func write<Request: WriteRequest>(
        _ request: Request, consistency: WriteConsistency = .strong
    ) async throws(EngineError) -> Request.Reply {
        let change = request.change
        return Request.unwrap(try await change.reply(in: write(.change(change), consistency: consistency)).get())
    }

    /// The fast path of a put, which needs neither a task nor generic code. `completion` must not block.
    package func write(
        _ request: PutObject, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<PutObjectResult, EngineError>) -> Void
    ) {
        let change = request.change
        write(.change(change), consistency: consistency) { completion(change.reply(in: $0).map { PutObject.unwrap($0) }) }
    }

    package func write(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency = .strong
    ) async -> Result<MetadataOutcome?, EngineError> {
        let waiting = enterWait()
        return await withCheckedContinuation { (caller: CheckedContinuation<Result<MetadataOutcome?, EngineError>, Never>) in
            write(payload, consistency: consistency) { result in
                waiting?.end()
                caller.resume(returning: result)
            }
        }
    }

    /// Deletes up to 1,000 objects in order, as one operation. A deletion that fails does not stop the others.
    package func deleteObjects(
        _ requests: [DeleteObject]
    ) async throws(EngineError) -> [Result<DeleteObjectResult, EngineError>] {
        try await results(of: .batchOps(requests.map(\.change))).map { $0.map(DeleteObject.unwrap) }
    }

    /// Makes all changes or none. At most `MetadataOperation.batchCountMax`, with `transactionByteCountMax` of inline bodies.
    package func commit(_ changes: [MetadataChange]) async throws(EngineError) -> TransactionOutcome {
        var replies: [MetadataReply] = []
        for (position, result) in try await results(of: .transaction(changes)).enumerated() {
            switch result {
            case .success(let reply): replies.append(reply)
            case .failure(let error): if error.code != .rolledBack { return .refused(at: position, error) }
            }
        }
        return .committed(replies)
    }

    private func results(
        of payload: MetadataOperation.Payload
    ) async throws(EngineError) -> [Result<MetadataReply, EngineError>] {
        switch try await write(payload).get() {
        case .change(let result)?: [result]
        case .batch(let results)?: results
        case nil: preconditionFailure("a strong write was answered before it was applied")
        }
    }
}

extension MetadataChange {
    fileprivate func reply(in result: Result<MetadataOutcome?, EngineError>) -> Result<MetadataReply, EngineError> {
        switch result {
        case .failure(let error): return .failure(error)
        case .success(.change(let result)?): return result
        case .success(.batch?): preconditionFailure("one change was answered as a batch")
        case .success(nil):
            guard let predictedReply else { preconditionFailure("a strong write was answered before it was applied") }
            return .success(predictedReply.asEventual)
        }
    }
}
