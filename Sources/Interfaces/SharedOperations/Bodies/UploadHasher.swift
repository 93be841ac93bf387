package import Authorization
package import Fairness
package import MetadataState
import Synchronization

/// Hashes one body on the hashing threads, while its task goes on reading and storing it. Used by one task at a time.
///
/// The task is woken only when it has run out of room, and at the end.
package final class UploadHasher: Sendable {
    /// What a step counts besides its content, so that a body of tiny chunks gathers no long list.
    static let stepByteCount = 256

    private struct State: Sendable {
        /// Nil while a job has it.
        var hasher: ContentHasher?
        /// Too little for a job yet.
        var gathered = HashingBatch()
        /// Behind the job.
        var queued: [HashingBatch] = []
        /// Of the job and the batches behind it.
        var pendingByteCount = 0
        var failure: S3Error?
        var waiter: (pendingByteCountMax: Int, task: CheckedContinuation<Void, Never>)?
    }

    private let workers: HashingWorkers
    private let line: AccountTurns.Line?
    private let batchByteCountMin: Int
    private let state: Mutex<State>
    private let isInterleaving: Atomic<Bool>

    /// - Parameter batchByteCountMin: for fewer bytes, waking a thread costs more than hashing them.
    package init(_ hasher: ContentHasher, on pool: S3HashingPool, line: AccountTurns.Line?, batchByteCountMin: Int) {
        (workers, self.line, self.batchByteCountMin) = (pool.workers, line, batchByteCountMin)
        state = Mutex(State(hasher: hasher))
        isInterleaving = Atomic(hasher.interleaves)
    }

    var interleaves: Bool { isInterleaving.load(ordering: .relaxed) }

    /// As `ContentHasher.adopt`.
    package func adopt(_ algorithm: ChecksumAlgorithm) {
        state.withLock { state in
            precondition(state.pendingByteCount == 0 && state.gathered.byteCount == 0, "a checksum covers all bytes")
            state.hasher?.adopt(algorithm)
            isInterleaving.store(state.hasher?.interleaves == true, ordering: .relaxed)
        }
    }

    /// Call it before reading each piece. It waits unless the piece and what is not yet hashed fit into `roomByteCount`.
    /// - Throws: the first failure of a check.
    package func waitForRoom(for pieceByteCountMax: Int, within roomByteCount: Int) async throws(S3Error) {
        let (pending, gathered) = state.withLock { ($0.pendingByteCount, $0.gathered.byteCount) }
        // What the steps of a few whole pieces count must not keep another piece out.
        let slack = 4 * Self.stepByteCount
        let pendingMax = max(0, roomByteCount - pieceByteCountMax - gathered) + slack
        // The task goes on when one piece is left: it is then woken rarely, and the worker does not run dry.
        if pending > pendingMax { await wait(until: min(pendingMax, pieceByteCountMax + slack)) }
        if let failure = state.withLock({ $0.failure }) { throw failure }
    }

    package func add(_ step: HashingStep) async {
        let gatheredByteCount = state.withLock { state in
            state.gathered.append(step)
            return state.gathered.byteCount
        }
        if gatheredByteCount >= batchByteCountMin { await submit() }
    }

    /// - Returns: the hasher after all steps.
    /// - Throws: the first failure of a check.
    package func finish() async throws(S3Error) -> ContentHasher {
        if state.withLock({ $0.pendingByteCount > 0 && $0.gathered.byteCount > 0 }) { await submit() }
        await wait(until: 0)
        let last = state.withLock { exchange(&$0, with: State()) }
        if let failure = last.failure { throw failure }
        guard var hasher = last.hasher else { preconditionFailure("a body ends once") }
        for step in last.gathered.steps { try step.run(on: &hasher) }
        return hasher
    }

    private func submit() async {
        var turn: AccountTurns.Turn?
        if let line, line.hasNeighbours {
            // An upload holds one turn for hashing at a time, and none while that would only wait for its own earlier job.
            await wait(until: 0)
            turn = await line.take()
        }
        let job = state.withLock { [turn] state -> HashingJob? in
            var batch = exchange(&state.gathered, with: HashingBatch())
            batch.turn = turn
            state.pendingByteCount += batch.byteCount
            if let hasher = state.hasher.take() { return HashingJob(batch, of: self, hasher: hasher) }
            state.queued.append(batch)
            return nil
        }
        if let job { workers.start(job) }
    }

    private func wait(until pendingByteCountMax: Int) async {
        await withCheckedContinuation { (task: CheckedContinuation<Void, Never>) in
            let waits = state.withLock { state in
                guard state.pendingByteCount > pendingByteCountMax else { return false }
                state.waiter = (pendingByteCountMax, task)
                return true
            }
            if !waits { task.resume() }
        }
    }

    /// For the worker that has done the job. - Returns: the upload's next job, and its task if that can go on.
    func finish(_ job: HashingJob) -> (next: HashingJob?, waiter: CheckedContinuation<Void, Never>?) {
        state.withLock { state in
            state.failure = state.failure ?? job.failure
            state.pendingByteCount -= job.batch.byteCount
            let next = state.queued.isEmpty ? nil : HashingJob(state.queued.removeFirst(), of: self, hasher: job.hasher)
            if next == nil { state.hasher = job.hasher }
            guard let waiter = state.waiter, state.pendingByteCount <= waiter.pendingByteCountMax else { return (next, nil) }
            state.waiter = nil
            return (next, waiter.task)
        }
    }
}
