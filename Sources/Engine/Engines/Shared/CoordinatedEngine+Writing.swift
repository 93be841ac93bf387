package import BodyIdentity
package import MetadataState

extension CoordinatedEngine {
    package func write(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) {
        do throws(EngineError) { try checkLimits(payload) } catch { return completion(.failure(error)) }
        let payload = payload.needsPassedTime ? payload.releasing(at: passedMilliseconds) : payload
        switch payload {
        case .change(let change):
            // A small put is cheap, and too common to weigh.
            if change.isSmallPut { return submit(payload, consistency: consistency, completion: completion) }
            guard let body = change.storedBody else {
                return submitInTurn(payload, consistency: consistency, completion: completion)
            }
            submit(payload, consistency: consistency) { [self] result in
                // The body of a refused change is among the effects of its application. With an unknown outcome the record may
                // turn up at the next start, which sweeps the body if it does not.
                guard case .failure(let error) = result, !error.isOutcomeUnknown, !change.keepsBody(after: error) else {
                    return completion(result)
                }
                Task {
                    await discardBody(body)
                    completion(result)
                }
            }
        case .batchOps([]), .transaction([]): completion(.success(.batch([])))
        case .transaction(let changes) where changes.count == 1:
            submitInTurn(.change(changes[0]), consistency: .strong, completion: completion)
        case .batchOps, .transaction: submitInTurn(payload, consistency: .strong, completion: completion)
        }
    }

    private func checkLimits(_ payload: MetadataOperation.Payload) throws(EngineError) {
        switch payload {
        case .change: return
        case .batchOps(let changes):
            if changes.count <= MetadataOperation.batchCountMax { return }
            throw EngineError(.invalidArgument, "at most \(MetadataOperation.batchCountMax) objects can be deleted at once")
        case .transaction(let changes):
            let byteCount = changes.reduce(0) { $0 + $1.inlineByteCount }
            if changes.count <= MetadataOperation.batchCountMax, byteCount <= MetadataOperation.transactionByteCountMax {
                return
            }
            throw EngineError(
                .limitExceeded,
                "a transaction can have at most \(MetadataOperation.batchCountMax) changes and "
                    + "\(MetadataOperation.transactionByteCountMax) bytes of bodies")
        }
    }

    // MARK: Bodies

    /// Deletes it unless a record names it after all: a body is not taken from an object by a caller's mistake.
    package func discardBody(_ body: StoredBody) async {
        let key = KeySchema.body(body.id)
        let isReferenced = try? await read(.eventual) { reader throws(MetadataReadError) in
            try reader.metadata.record(key, in: KeySchema.bodies) { _ in } != nil
        }
        // Where that cannot be told, the next start's sweep decides.
        if isReferenced == false { await discardUnnamed(body.id) }
    }
}
