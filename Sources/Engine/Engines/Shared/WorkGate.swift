import MetadataState
import NIOCore
import Synchronization

/// An engine's gates for costly work. Each protects a queue that is served in order.
package final class WorkGates: Sendable {
    /// With three nodes at this limit, a write finds about 100 ms of work ahead of it.
    static let logMicroseconds = 36_000

    let log: WorkGate
    let readThreads: WorkGate

    /// - Parameter timeoutMilliseconds: for the wait and the work together. Nil: work waits for as long as it takes.
    package init(timeoutMilliseconds: UInt64?) {
        // A write that started at the last moment would end with an unknown outcome, which is worse than a refusal.
        let wait = timeoutMilliseconds.map { $0 - $0 / 4 }
        log = WorkGate(capacityMicroseconds: Self.logMicroseconds, waitMilliseconds: wait)
        readThreads = WorkGate(capacityMicroseconds: Self.logMicroseconds / 2, waitMilliseconds: timeoutMilliseconds)
    }

    package var waitingCount: Int { log.waitingCount + readThreads.waitingCount }
    package var refusedCount: UInt64 { log.refusedCount + readThreads.refusedCount }

    /// Cheap requests never come here, so the server must say whether an account has neighbours that are using the node.
    package func makeWay(when hasNeighbours: @escaping @Sendable (_ account: String) -> Bool) {
        for gate in [log, readThreads] { gate.neighbours.withLock { $0.areActive = hasNeighbours } }
    }

    /// Refuses new work, and returns when all that was accepted has finished.
    func close() async {
        await log.close()
        await readThreads.close()
    }
}

/// Runs `WorkShares`. Any thread may call it.
final class WorkGate: Sendable {
    typealias Completion = @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    typealias Claim = WorkShares<Job>.Claim

    struct Job: Sendable {
        let start: @Sendable () -> Void
        let completion: Completion
    }

    /// A bare closure in a `Mutex` can gain a thunk with each access.
    fileprivate struct Neighbours: Sendable {
        var areActive: @Sendable (String) -> Bool = { _ in false }
    }

    fileprivate let neighbours = Mutex(Neighbours())
    private let shares: Mutex<WorkShares<Job>>
    private let waitMilliseconds: UInt64?
    private let isClosed = Atomic(false)
    private let hasTimer = Atomic(false)

    init(capacityMicroseconds: Int, waitMilliseconds: UInt64?) {
        shares = Mutex(WorkShares(capacityMicroseconds: capacityMicroseconds))
        self.waitMilliseconds = waitMilliseconds
    }

    var waitingCount: Int { shares.withLock { $0.waitingCount } }
    var refusedCount: UInt64 { shares.withLock { $0.refusedCount } }

    /// In milliseconds.
    static var now: UInt64 { NIODeadline.now().uptimeNanoseconds / 1_000_000 }

    /// - Parameter work: must not block, and must call its argument once. If it never starts, `completion` gets an error.
    func run(
        _ claim: Claim, since arrival: UInt64, completion: @escaping Completion,
        _ work: @escaping @Sendable (@escaping Completion) -> Void
    ) {
        if isClosed.load(ordering: .relaxed) {
            return completion(.failure(EngineError(.unavailable, "the engine is stopping")))
        }
        let claim = claim.isLarge && neighbours.withLock({ $0 }).areActive(claim.account) ? claim.besideNeighbours : claim
        let start: @Sendable () -> Void = { [self] in
            let begin = Self.now
            work { [self] result in
                finish(claim, after: Self.now - begin)
                completion(result)
            }
        }
        let deadline = waitMilliseconds.map { arrival + $0 } ?? UInt64.max
        switch shares.withLock({ $0.enter(Job(start: start, completion: completion), claim, deadline: deadline) }) {
        case .started: start()
        case .waiting: if waitMilliseconds != nil { watchDeadlines() }
        case .refused: completion(.failure(.overloaded))
        }
    }

    fileprivate func close() async {
        isClosed.store(true, ordering: .relaxed)
        while !shares.withLock({ $0.isIdle }) { try? await Task.sleep(for: .milliseconds(1)) }
    }

    private func finish(_ claim: Claim, after milliseconds: UInt64) {
        let rest = shares.withLock { $0.restMilliseconds(after: claim, took: milliseconds) }
        guard rest > 0, !isClosed.load(ordering: .relaxed) else { return leave(claim) }
        Task.detached { [self] in
            try? await Task.sleep(for: .milliseconds(rest))
            leave(claim)
        }
    }

    private func leave(_ claim: Claim) {
        let (started, expired) = shares.withLock { $0.leave(claim, at: Self.now) }
        if started.isEmpty, expired.isEmpty { return }
        // Not on this thread: it may be Raft's, and jobs that fail at once would nest until the stack overflows.
        Task {
            for job in started { job.start() }
            for job in expired { job.completion(.failure(.overloaded)) }
        }
    }

    /// Without a quorum, nothing leaves for a whole timeout.
    private func watchDeadlines() {
        if hasTimer.exchange(true, ordering: .sequentiallyConsistent) { return }
        Task.detached { [self] in
            try? await Task.sleep(for: .milliseconds(100))
            hasTimer.store(false, ordering: .sequentiallyConsistent)
            for job in shares.withLock({ $0.expire(at: Self.now) }) { job.completion(.failure(.overloaded)) }
            if waitingCount > 0 { watchDeadlines() }
        }
    }
}
