import Fairness
import KeyValueStore
package import MetadataState
import NIOPosix
import RequestLog

/// Costly operations wait for their account's turn, and those that only read stay out of the log.
extension CoordinatedEngine {
    /// Cheaper operations are left to the interfaces' `FairGate`, which counts requests.
    private static var freeMicrosecondsMax: Int { 200 }

    func submitInTurn(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency, completion: @escaping WorkGate.Completion
    ) {
        if payload.onlyReads { return evaluate(payload, completion: completion) }
        guard let claim = claim(for: payload) else { return submit(payload, consistency: consistency, completion: completion) }
        let arrival = WorkGate.now
        let waiting = Phase.share.enter()
        gates.log.run(claim, since: arrival, completion: waiting.ending(before: completion)) { [self] in
            waiting.end()
            submit(payload, consistency: consistency, waitedMilliseconds: WorkGate.now - arrival, completion: $0)
        }
    }

    /// - Returns: nil if the work is cheap, or the cluster's own.
    private func claim(for payload: MetadataOperation.Payload) -> WorkClaim? {
        let microseconds = WorkEstimate(publication: publication).microseconds(of: payload)
        guard microseconds > Self.freeMicrosecondsMax, let account = account(payingFor: payload) else { return nil }
        var claim = gates.weights.claim(ofActor: payload.cause?.actor ?? account, cost: microseconds)
        if claim.tenant == Tenant.anonymousID, let bucket = payload.changes.lazy.compactMap({ $0.bucket }).first {
            claim = gates.weights.claim(of: Tenant(.bucket, bucket.name).label, cost: microseconds)
        }
        claim.byteCount = payload.approximateByteCount
        return WorkClaim(claim, of: account)
    }

    private func account(payingFor payload: MetadataOperation.Payload) -> String? {
        switch payload {
        case .change(.revokeLease(let request)): return request.lease.account
        case .change(.createBucket(let request)): return request.owner.canonicalID
        // A line of its own, so that disabling a user never waits behind that user's writes.
        case .change(.changeAccess(let request)): return "iam/\((request.owner ?? .cluster).name)"
        default:
            guard let bucket = payload.changes.lazy.compactMap({ $0.bucket }).first else { return nil }
            return bucket.requiredOwner ?? bucketAtHand(bucket.name)?.owner.canonicalID ?? ""
        }
    }

    private func evaluate(_ payload: MetadataOperation.Payload, completion: @escaping WorkGate.Completion) {
        let claim = claim(for: payload)
        let arrival = WorkGate.now
        let (clock, confirming) = (PhaseClock.current, enterWait())
        let work: @Sendable (@escaping WorkGate.Completion) -> Void = { [self] done in
            let finish = clock?.enter(.disk).ending(before: done) ?? done
            readThreads.submit { [self] pool in
                guard pool == .active else { return finish(.failure(EngineError(.unavailable, "the engine is stopping"))) }
                do throws(EngineError) { finish(.success(try outcome(ofReading: payload))) } catch { finish(.failure(error)) }
            }
        }
        awaitRead(.linearizable) { [self] confirmation in
            confirming?.end()
            if case .failure(let error) = confirmation { return completion(.failure(error)) }
            guard let claim else { return work(completion) }
            let finish = clock?.enter(.share).ending(before: completion) ?? completion
            gates.readThreads.run(claim, since: arrival, completion: finish, work)
        }
    }

    /// The state machine itself runs on the newest view, so conditions, access versions and request ids are checked as in the log.
    private func outcome(ofReading payload: MetadataOperation.Payload) throws(EngineError) -> MetadataOutcome {
        let snapshot = try publication.view().snapshot
        var operation = MetadataOperation(opID: 0, timestamp: time.now, payload: payload)
        operation.cause = payload.cause
        // Only writes depend on them, and a new state machine would have to read each record.
        operation.cause?.grounds = nil
        do throws(MetadataStoreFailure) {
            var machine = try MetadataStateMachine(loading: snapshot)
            machine.rules = ApplyRules(at: .oldestServed)
            var effects = ApplyEffects()
            let transaction = snapshot.makeScratchTransaction(familyCount: KeySchema.families.count)
            return try machine.apply(operation, at: machine.appliedIndex + 1, in: transaction, effects: &effects)
        } catch { throw error.metadataError }
    }
}

extension Phase.Wait {
    fileprivate func ending(before completion: @escaping WorkGate.Completion) -> WorkGate.Completion {
        { result in
            self.end()
            completion(result)
        }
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
}
