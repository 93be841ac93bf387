import KeyValueStore
package import MetadataState
import NIOPosix

/// Costly operations wait for their account's turn, and those that only read stay out of the log.
extension CoordinatedEngine {
    /// Cheaper operations are left to the interfaces' `FairGate`, which counts requests.
    private static var freeMicrosecondsMax: Int { 200 }

    func submitInTurn(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency, completion: @escaping WorkGate.Completion
    ) {
        if payload.onlyReads, canStore(.coordination) { return evaluate(payload, completion: completion) }
        guard let claim = claim(for: payload) else { return submit(payload, consistency: consistency, completion: completion) }
        gates.log.run(claim, completion: completion) { [self] in submit(payload, consistency: consistency, completion: $0) }
    }

    /// Work counts for the bucket's owner. - Returns: nil if it is cheap, or the cluster's own.
    private func claim(for payload: MetadataOperation.Payload) -> WorkGate.Claim? {
        let microseconds = payload.estimatedMicroseconds
        guard microseconds > Self.freeMicrosecondsMax else { return nil }
        let account: String?
        if let bucket = payload.changes.lazy.compactMap({ $0.bucket }).first {
            account = bucket.requiredOwner ?? bucketAtHand(bucket.name)?.owner.canonicalID
        } else if case .change(.revokeLease(let request)) = payload {
            account = request.lease.account
        } else {
            return nil
        }
        return WorkGate.Claim(
            account: account ?? "", caller: payload.cause?.actor ?? "", microseconds: microseconds,
            byteCount: payload.approximateByteCount)
    }

    private func evaluate(_ payload: MetadataOperation.Payload, completion: @escaping WorkGate.Completion) {
        let claim = claim(for: payload)
        let work: @Sendable (@escaping WorkGate.Completion) -> Void = { [self] finish in
            readThreads.submit { [self] pool in
                guard pool == .active else { return finish(.failure(EngineError(.unavailable, "the engine is stopping"))) }
                do throws(EngineError) { finish(.success(try outcome(ofReading: payload))) } catch { finish(.failure(error)) }
            }
        }
        awaitRead(.linearizable) { [self] confirmation in
            if case .failure(let error) = confirmation { return completion(.failure(error)) }
            if let claim { gates.readThreads.run(claim, completion: completion, work) } else { work(completion) }
        }
    }

    /// The state machine itself runs on the newest view, so conditions, access versions and request ids are checked as in the log.
    private func outcome(ofReading payload: MetadataOperation.Payload) throws(EngineError) -> MetadataOutcome {
        let snapshot = try publication.view().snapshot
        var operation = MetadataOperation(opID: 0, timestamp: time.now, payload: payload)
        operation.cause = payload.cause
        do throws(MetadataStoreFailure) {
            var machine = try MetadataStateMachine(loading: snapshot)
            machine.coordinates = true
            var effects = ApplyEffects()
            let transaction = snapshot.makeScratchTransaction(familyCount: KeySchema.families.count)
            return try machine.apply(operation, at: machine.appliedIndex + 1, in: transaction, effects: &effects)
        } catch { throw error.metadataError }
    }
}

extension MetadataOperation.Payload {
    /// Whether its result may take more than a few kilobytes.
    package var mayHaveLargeOutcome: Bool {
        switch self {
        case .change: false
        case .batchOps(let changes), .transaction(let changes):
            changes.count > 64 || changes.contains { $0.opType == .readObject }
        }
    }

    fileprivate var onlyReads: Bool { changes.allSatisfy { $0.opType == .readObject || $0.opType == .checkObject } }

    /// The declared cost is that of the worst state, so it is discounted. What a request brings or can read counts in full.
    fileprivate var estimatedMicroseconds: Int {
        var (cost, readByteCount) = (OperationCost(), 0)
        for change in changes {
            cost = cost + change.cost
            if case .readObject = change { readByteCount += change.cost.byteCount }
        }
        let declared: Int = (cost.readCount + cost.writeCount + cost.stepCount) / 2 + cost.byteCount / (16 << 10)
        let carried: Int = (approximateByteCount + min(readByteCount, ReadResult.byteCountMax)) / 256
        guard case .change = self else { return declared + carried }
        // Few leases or uploads come near their limits, and the others must not take a round trip each.
        return min(declared, WorkGates.logMicroseconds / 8) + carried
    }
}
