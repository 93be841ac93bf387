package import Fairness
import MetadataState
import NIOCore
import Synchronization

/// An engine's gates for costly work. Each protects a queue that is served in order.
package final class WorkGates: Sendable {
    /// With three nodes at this limit, a write finds about 100 ms of work ahead of it.
    static let logMicroseconds = 36_000

    /// The server sets them. All queues of the node use them.
    package let weights = TenantWeights()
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

/// Holds costly work back, so that what is queued ahead of anybody else stays short. Any thread may call it.
final class WorkGate: Sendable {
    typealias Completion = @Sendable (Result<MetadataOutcome?, EngineError>) -> Void

    private struct Job: Sendable {
        let start: @Sendable (QueueTicket) -> Void
        let completion: Completion
    }

    /// A bare closure in a `Mutex` can gain a thunk with each access.
    fileprivate struct Neighbours: Sendable {
        var areActive: @Sendable (String) -> Bool = { _ in false }
    }

    fileprivate let neighbours = Mutex(Neighbours())
    private let queue = Mutex(FairQueue<String, Job>())
    private let capacity: Int
    private let refusals = Atomic<UInt64>(0)
    private let waitMilliseconds: UInt64?
    private let isClosed = Atomic(false)
    private let hasTimer = Atomic(false)

    init(capacityMicroseconds: Int, waitMilliseconds: UInt64?) {
        capacity = capacityMicroseconds
        self.waitMilliseconds = waitMilliseconds
    }

    var waitingCount: Int { queue.withLock { $0.waiting.count } }
    var refusedCount: UInt64 { refusals.load(ordering: .relaxed) }

    /// In milliseconds.
    static var now: UInt64 { NIODeadline.now().uptimeNanoseconds / 1_000_000 }

    /// - Parameter work: must not block, and must call its argument once. If it never starts, `completion` gets an error.
    func run(
        _ claim: WorkClaim, since arrival: UInt64, completion: @escaping Completion,
        _ work: @escaping @Sendable (@escaping Completion) -> Void
    ) {
        if isClosed.load(ordering: .relaxed) {
            return completion(.failure(EngineError(.unavailable, "the engine is stopping")))
        }
        let claim = claim.isLarge && neighbours.withLock({ $0 }).areActive(claim.account) ? claim.besideNeighbours : claim
        let start: @Sendable (QueueTicket) -> Void = { [self] ticket in
            let begin = Self.now
            work { [self] result in
                finish(claim, ticket, after: Self.now - begin)
                completion(result)
            }
        }
        let deadline = waitMilliseconds.map { arrival + $0 } ?? UInt64.max
        let job = Job(start: start, completion: completion)
        // A tenant may have as much waiting as a single node's queue holds.
        let entrance = queue.withLock {
            $0.enter(
                job, claim.claim, of: claim.account, capacity: capacity, deadline: deadline, countMax: WriteQueue<Job>.countMax,
                byteCountMax: WriteQueue<Job>.byteCountMax)
        }
        switch entrance {
        case .started(let ticket): start(ticket)
        case .waiting: if waitMilliseconds != nil { watchDeadlines() }
        case .refused: refuse([job])
        }
    }

    fileprivate func close() async {
        isClosed.store(true, ordering: .relaxed)
        while queue.withLock({ $0.load.count }) > 0 { try? await Task.sleep(for: .milliseconds(1)) }
    }

    private func finish(_ claim: WorkClaim, _ ticket: QueueTicket, after milliseconds: UInt64) {
        let hasBacklog = queue.withLock { $0.waiting(of: claim.account).count > 0 }
        let rest = claim.restMilliseconds(after: milliseconds, hasBacklog: hasBacklog)
        guard rest > 0, !isClosed.load(ordering: .relaxed) else { return leave(ticket) }
        Task.detached { [self] in
            try? await Task.sleep(for: .milliseconds(rest))
            leave(ticket)
        }
    }

    private func leave(_ ticket: QueueTicket) {
        let (started, expired) = queue.withLock { $0.leave(ticket, capacity: capacity, at: Self.now) }
        if started.isEmpty, expired.isEmpty { return }
        // Not on this thread: it may be Raft's, and jobs that fail at once would nest until the stack overflows.
        Task {
            for (job, ticket) in started { job.start(ticket) }
            refuse(expired)
        }
    }

    private func refuse(_ jobs: [Job]) {
        refusals.add(UInt64(jobs.count), ordering: .relaxed)
        for job in jobs { job.completion(.failure(.overloaded)) }
    }

    /// Without a quorum, nothing leaves for a whole timeout.
    private func watchDeadlines() {
        if hasTimer.exchange(true, ordering: .sequentiallyConsistent) { return }
        Task.detached { [self] in
            try? await Task.sleep(for: .milliseconds(100))
            hasTimer.store(false, ordering: .sequentiallyConsistent)
            refuse(queue.withLock { $0.expire(at: Self.now) })
            if waitingCount > 0 { watchDeadlines() }
        }
    }
}
