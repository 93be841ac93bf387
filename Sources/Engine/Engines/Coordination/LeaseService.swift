import Maintenance
package import MetadataState
import RequestLog
import Synchronization

/// Takes keep-alives on every node, and runs the `LeaseKeeper` on the one in charge.
package final class LeaseService: Sendable {
    private static let timeout = Duration.seconds(10)
    /// Between two questions. The keep-alives that arrive meanwhile share the next one.
    private static let pause = Duration.milliseconds(25)

    private let engine: any CoordinatedEngine
    private let clock: any WorkerClock
    private let start: ContinuousClock.Instant
    /// Locked while it reads, so event loops must not touch it.
    private let keeper = Mutex<LeaseKeeper?>(nil)
    /// In which the keeper began.
    private let keeperTerm = Atomic<UInt64>(0)
    /// The applied index at which there were no leases. Only a later entry can add one.
    private let idleIndex = Mutex<UInt64?>(nil)
    private let keepAlives: LeaseQueue
    private let inquiries: LeaseQueue
    package let callers: CallerChecks
    private let renewals = Atomic<Int>(0)

    package init(_ engine: any CoordinatedEngine) {
        (self.engine, clock, start) = (engine, engine.workers.clock, engine.workers.clock.now)
        keepAlives = LeaseQueue(pause: Self.pause, weights: engine.gates.weights)
        inquiries = LeaseQueue(pause: .zero, weights: engine.gates.weights)
        callers = CallerChecks(engine)
    }

    /// The keep-alives that this node has taken.
    package var keepAliveCount: Int { renewals.load(ordering: .relaxed) }

    private var now: UInt64 { UInt64(start.duration(to: clock.now) / .milliseconds(1)) }

    // MARK: Any node

    /// Each lease that still exists then lasts for at least its time to live, counted from the start of this call.
    package func keepAlive(_ leases: [LeaseReference]) async throws(EngineError) -> [LeaseTime] {
        try check(leases)
        renewals.add(leases.count, ordering: .relaxed)
        return try await times(of: leases, renews: true)
    }

    package func timeToLive(_ leases: [LeaseReference]) async throws(EngineError) -> [LeaseTime] {
        try check(leases)
        return try await times(of: leases, renews: false)
    }

    /// Each round ends at least one overdue lease, and other callers get their turn between the rounds.
    private func times(of leases: [LeaseReference], renews: Bool) async throws(EngineError) -> [LeaseTime] {
        if leases.isEmpty { return [] }
        let waiting = engine.enterWait()
        defer { waiting?.end() }
        let queue = renews ? keepAlives : inquiries
        while true {
            let times = try await queue.times(of: leases) { await self.ask(LeaseQuestion(renews: renews, leases: $0)) }.get()
            if !times.contains(.undecided) { return times }
        }
    }

    private func check(_ leases: [LeaseReference]) throws(EngineError) {
        guard leases.count <= LeaseQuestion.countMax else {
            throw EngineError(.invalidArgument, "a call can name at most \(LeaseQuestion.countMax) leases")
        }
    }

    private func ask(_ question: LeaseQuestion) async -> LeaseQueue.Outcome {
        let end = ContinuousClock.now + Self.timeout
        while ContinuousClock.now < end {
            if engine.publication.isCutOff { return .failure(.cutOff) }
            let answer = await engine.isInCharge ? answer(question) : engine.leaderLink?.ask(question)
            if let answer, answer.times.count == question.leases.count { return .success(answer.times) }
            do throws(EngineError) { _ = try engine.publication.view() } catch { return .failure(error) }
            try? await Task.sleep(for: Self.pause)
        }
        return .failure(EngineError(.timeout, "no leader has answered about the lease"))
    }

    // MARK: The node in charge

    private var term: UInt64 { engine.leaderLink?.leaderTerm ?? 0 }

    /// A node that is elected again starts a new epoch too, because nobody could renew a lease while there was no leader.
    private var isKeeping: Bool { engine.isInCharge && term == keeperTerm.load(ordering: .relaxed) }

    private func answer(_ question: LeaseQuestion) async -> LeaseAnswer? {
        if question.purpose == .judgeCallers { return await callers.answer(question.leases) }
        let found = try? await engine.scan(.linearizable) {
            [self] reader throws(MetadataReadError) -> (answer: LeaseAnswer, confirmation: KeepLeases?)? in
            // Without leases there need not be a keeper.
            if try reader.metadata.coordination()?.leaseCount ?? 0 == 0 {
                return (LeaseAnswer(times: question.leases.map { _ in LeaseTime() }), nil)
            }
            guard isKeeping else { return nil }
            return try keeper.withLock { keeper throws(MetadataReadError) in
                try keeper?.answer(question, reader.metadata, now: now)
            }
        }
        guard let confirmation = found?.confirmation else { return found?.answer }
        do throws(EngineError) { try await engine.write(confirmation) } catch {
            // An overdue lease can end once there is space. Until then it must not hold up the others.
            if error.code == .noSpace, confirmation.confirmed.isEmpty { return found?.answer }
            // Other keep-alives are stuck behind this question. The epoch ends, so that their leases do not run out meanwhile.
            if question.renews, error.code != .preconditionFailed { keeper.withLock { $0 = nil } }
            return nil
        }
        // One entry deletes a limited number of objects, so some of the overdue leases may be left.
        guard confirmation.expired.count > 1, var partial = found?.answer else { return found?.answer }
        let doubtful = Set(confirmation.expired.dropFirst())
        for (place, lease) in question.leases.enumerated() where doubtful.contains(lease.id) {
            partial.times[place] = .undecided
        }
        return partial
    }

    /// From now until the worker stops, this node also answers the other nodes' questions.
    package func makeWorker() -> Worker {
        engine.leaderLink?.answerQuestions { [self] in engine.isInCharge ? await answer($0) : nil }
        return Worker("lease-expiry", WorkerSchedule(every: .milliseconds(100), on: .leader), state: false) {
            [self] hasEpoch, context in
            if !hasEpoch {
                guard try await hasLeases() else { return .idle }
                try await beginEpoch()
                hasEpoch = true
            }
            var next: Worker.Next?
            defer { if next == nil { endEpoch(&hasEpoch) } }
            next = try await keep(context)
            return next ?? .idle
        } standBy: { [self] hasEpoch in
            endEpoch(&hasEpoch)
        } stop: { [self] hasEpoch in
            endEpoch(&hasEpoch)
            engine.leaderLink?.answerQuestions(with: nil)
        }
    }

    private func hasLeases() async throws(EngineError) -> Bool {
        let index = engine.publication.appliedIndex
        guard index != idleIndex.withLock({ $0 }) else { return false }
        let hasLeases = try await engine.read(.eventual) { reader throws(MetadataReadError) in
            try reader.metadata.coordination()?.leaseCount ?? 0 > 0
        }
        if !hasLeases { idleIndex.withLock { $0 = index } }
        return hasLeases
    }

    private func beginEpoch() async throws(EngineError) {
        keeperTerm.store(term, ordering: .relaxed)
        let epoch = try await engine.writeUntilCancelled(ClaimLeases())
        keeper.withLock { $0 = LeaseKeeper(epoch: epoch, now: now) }
    }

    private func endEpoch(_ hasEpoch: inout Bool) {
        if exchange(&hasEpoch, with: false) { keeper.withLock { $0 = nil } }
    }

    /// - Returns: nil if the epoch is over. An error ends it too.
    private func keep(_ context: WorkerContext) async throws(EngineError) -> Worker.Next? {
        guard isKeeping else { return nil }
        let step = try await engine.scan(.eventual) { [self] reader throws(MetadataReadError) in
            try keeper.withLock { keeper throws(MetadataReadError) in
                try keeper?.step(reader.metadata, now: now) ?? .deposed
            }
        }
        switch step {
        case .rest: return .wait(.milliseconds(LeaseKeeper.slotMilliseconds))
        case .again: return .again
        case .write(let request):
            if !request.expired.isEmpty {
                // Keep-alives wait for such a read. A leader whose applier hangs renews nothing, but could still commit this.
                _ = try await engine.read(.linearizable) { _ throws(MetadataReadError) in true }
                guard isKeeping else { return nil }
            }
            do throws(EngineError) { try await engine.writeUntilCancelled(request) } catch {
                // Keep-alives need no space, but a new epoch would.
                guard error.code == .noSpace else { throw error }
                context.fail("\(error)")
                return .retry
            }
            return .again
        case .deposed: return nil
        }
    }
}
