package import Logging
package import MetadataState
import Synchronization

/// Takes keep-alives on every node, and runs the `LeaseKeeper` on the one in charge.
package final class LeaseService: Sendable {
    private typealias Outcome = Result<[LeaseTime], EngineError>
    private typealias Waiter = (leases: [LeaseReference], caller: CheckedContinuation<Outcome, Never>)

    private static let timeout = Duration.seconds(10)
    /// Between two questions. The keep-alives that arrive meanwhile share the next one.
    private static let pause = Duration.milliseconds(25)

    private let engine: any CoordinatedEngine
    private let logger: Logger
    private let isInCharge: @Sendable () -> Bool
    private let start = ContinuousClock.now
    /// Locked while it reads, so only the engine's read threads and `run` touch it.
    private let keeper = Mutex<LeaseKeeper?>(nil)
    /// Nil while no task is sending them.
    private let waiters = Mutex<[Waiter]?>(nil)
    private let renewals = Atomic<Int>(0)

    package init(_ engine: any CoordinatedEngine, logger: Logger, isInCharge: @escaping @Sendable () -> Bool) {
        (self.engine, self.logger, self.isInCharge) = (engine, logger, isInCharge)
    }

    /// The keep-alives that this node has taken.
    package var keepAliveCount: Int { renewals.load(ordering: .relaxed) }

    private var now: UInt64 { UInt64(start.duration(to: .now) / .milliseconds(1)) }

    // MARK: Any node

    /// Each lease that still exists then lasts for at least its time to live, counted from the start of this call.
    package func keepAlive(_ leases: [LeaseReference]) async throws(EngineError) -> [LeaseTime] {
        try check(leases)
        renewals.add(leases.count, ordering: .relaxed)
        let outcome: Outcome = await withCheckedContinuation { caller in
            let isFirst = waiters.withLock { waiters in
                if waiters?.append((leases, caller)) != nil { return false }
                waiters = [(leases, caller)]
                return true
            }
            if isFirst { Task { await sendKeepAlives() } }
        }
        return try outcome.get()
    }

    package func timeToLive(_ leases: [LeaseReference]) async throws(EngineError) -> [LeaseTime] {
        try check(leases)
        return try await ask(LeaseQuestion(renews: false, leases: leases)).get()
    }

    private func check(_ leases: [LeaseReference]) throws(EngineError) {
        guard engine.canStore(.coordination) else { throw .olderMembers }
        guard leases.count > LeaseQuestion.countMax else { return }
        throw EngineError(.invalidArgument, "a call can name at most \(LeaseQuestion.countMax) leases")
    }

    private func sendKeepAlives() async {
        while let taken = waiters.withLock({ exchange(&$0, with: $0?.isEmpty == false ? [] : nil) }), !taken.isEmpty {
            let leases = taken.flatMap(\.leases)
            var outcome = Outcome.success([])
            for first in stride(from: 0, to: leases.count, by: LeaseQuestion.countMax) {
                guard case .success(let times) = outcome else { break }
                let question = LeaseQuestion(renews: true, leases: Array(leases[first...].prefix(LeaseQuestion.countMax)))
                outcome = await ask(question).map { times + $0 }
            }
            var first = 0
            for (leases, caller) in taken {
                caller.resume(returning: outcome.map { Array($0[first..<first + leases.count]) })
                first += leases.count
            }
            if leases.count < LeaseQuestion.countMax { try? await Task.sleep(for: Self.pause) }
        }
    }

    private func ask(_ question: LeaseQuestion) async -> Outcome {
        let end = ContinuousClock.now + Self.timeout
        while ContinuousClock.now < end, !Task.isCancelled {
            let answer = await isInCharge() ? answer(question) : engine.leaderLink?.ask(question)
            if let answer, answer.times.count == question.leases.count { return .success(answer.times) }
            do throws(EngineError) { _ = try engine.publication.view() } catch { return .failure(error) }
            try? await Task.sleep(for: Self.pause)
        }
        return .failure(EngineError(.timeout, "no leader has answered about the lease"))
    }

    // MARK: The node in charge

    private func answer(_ question: LeaseQuestion) async -> LeaseAnswer? {
        let found = try? await engine.scan(.linearizable) {
            [self] reader throws(MetadataReadError) -> (answer: LeaseAnswer, confirmation: KeepLeases?)? in
            // Without leases there need not be a keeper.
            if try reader.metadata.coordination()?.leaseCount ?? 0 == 0 {
                return (LeaseAnswer(times: question.leases.map { _ in LeaseTime() }), nil)
            }
            return try keeper.withLock { keeper throws(MetadataReadError) in
                try keeper?.answer(question, reader.metadata, now: now)
            }
        }
        guard let confirmation = found?.confirmation else { return found?.answer }
        do throws(EngineError) { try await engine.write(confirmation) } catch { return nil }
        return found?.answer
    }

    /// Returns when cancelled.
    package func run() async {
        engine.leaderLink?.answerQuestions { [self] in isInCharge() ? await answer($0) : nil }
        defer { engine.leaderLink?.answerQuestions(with: nil) }
        var hasFailed = false
        while !Task.isCancelled {
            do throws(EngineError) {
                if isInCharge(), try await hasLeases() { try await keep() }
                hasFailed = false
            } catch {
                if !Task.isCancelled, isInCharge(), !exchange(&hasFailed, with: true) {
                    logger.warning("Leases cannot expire at the moment; will retry", metadata: ["error": "\(error)"])
                }
            }
            try? await Task.sleep(for: .milliseconds(100))
        }
    }

    private func hasLeases() async throws(EngineError) -> Bool {
        guard engine.canStore(.coordination) else { return false }
        return try await engine.read(.eventual) { reader throws(MetadataReadError) in
            try reader.metadata.coordination()?.leaseCount ?? 0 > 0
        }
    }

    /// One epoch.
    private func keep() async throws(EngineError) {
        let epoch = try await engine.write(ClaimLeases())
        keeper.withLock { $0 = LeaseKeeper(epoch: epoch, now: now) }
        defer { keeper.withLock { $0 = nil } }
        while !Task.isCancelled, isInCharge() {
            let step = try await engine.scan(.eventual) { [self] reader throws(MetadataReadError) in
                try keeper.withLock { keeper throws(MetadataReadError) in
                    try keeper?.step(reader.metadata, now: now) ?? .deposed
                }
            }
            switch step {
            case .rest: try? await Task.sleep(for: .milliseconds(LeaseKeeper.slotMilliseconds))
            case .again: continue
            case .write(let request): _ = try await engine.write(.change(request.change)).get()
            case .deposed: return
            }
        }
    }
}
