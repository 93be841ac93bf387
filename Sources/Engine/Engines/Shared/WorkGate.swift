import MetadataState
import NIOCore
import Synchronization

/// An engine's gates for costly work. Each protects a queue that is served in order.
package final class WorkGates: Sendable {
    /// With three nodes at this limit, a write finds about 100 ms of work ahead of it.
    static let logMicroseconds = 36_000

    let log: WorkGate
    let readThreads: WorkGate

    /// - Parameter waitMilliseconds: nil: work waits for as long as it takes.
    package init(waitMilliseconds: UInt64?) {
        log = WorkGate(capacityMicroseconds: Self.logMicroseconds, waitMilliseconds: waitMilliseconds)
        readThreads = WorkGate(capacityMicroseconds: Self.logMicroseconds / 2, waitMilliseconds: waitMilliseconds)
    }

    package var waitingCount: Int { log.waitingCount + readThreads.waitingCount }
    package var refusedCount: UInt64 { log.refusedCount + readThreads.refusedCount }
}

/// Runs `WorkShares`. Any thread may call it.
final class WorkGate: Sendable {
    typealias Completion = @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    typealias Claim = WorkShares<Job>.Claim

    struct Job: Sendable {
        let start: @Sendable () -> Void
        let completion: Completion
    }

    private let shares: Mutex<WorkShares<Job>>
    private let waitMilliseconds: UInt64?

    init(capacityMicroseconds: Int, waitMilliseconds: UInt64?) {
        shares = Mutex(WorkShares(capacityMicroseconds: capacityMicroseconds))
        self.waitMilliseconds = waitMilliseconds
    }

    var waitingCount: Int { shares.withLock { $0.waitingCount } }
    var refusedCount: UInt64 { shares.withLock { $0.refusedCount } }

    private static var now: UInt64 { NIODeadline.now().uptimeNanoseconds / 1_000_000 }

    /// - Parameter work: must not block, and must call its argument once. If it never starts, `completion` gets `.overloaded`.
    func run(_ claim: Claim, completion: @escaping Completion, _ work: @escaping @Sendable (@escaping Completion) -> Void) {
        let finish: Completion = { [self] result in
            leave(claim)
            completion(result)
        }
        let job = Job(start: { work(finish) }, completion: completion)
        let deadline = waitMilliseconds.map { Self.now + $0 } ?? UInt64.max
        switch shares.withLock({ $0.enter(job, claim, deadline: deadline) }) {
        case .started: job.start()
        case .waiting: break
        case .refused: completion(.failure(.overloaded))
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
}
