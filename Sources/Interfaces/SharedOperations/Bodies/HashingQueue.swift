import NIOCore

/// Decides how many workers the uploads that are being hashed need, and which job a worker takes next.
///
/// Two uploads that `interleave` share a worker, and any other has one of its own while there are threads for it. No job ever waits
/// for a partner.
package struct HashingQueue<Job> {
    private let threadCount: Int
    private var waiting = CircularBuffer<(job: Job, interleaves: Bool)>()
    /// In halves of a worker, for the uploads that have a job waiting or running.
    private var demand = 0
    /// Those that run, and those that wait for a thread.
    package private(set) var workerCount = 0

    package init(threadCount: Int) { self.threadCount = threadCount }

    /// An upload that had no job has one now. - Returns: whether to start another worker.
    package mutating func enter(_ job: Job, interleaves: Bool) -> Bool {
        waiting.append((job, interleaves))
        demand += interleaves ? 1 : 2
        guard demand > 2 * workerCount else { return false }
        workerCount += 1
        return true
    }

    /// A job is done. The next one of its upload goes behind those of the others.
    package mutating func finish(next: Job?, interleaves: Bool) {
        if let next { waiting.append((next, interleaves)) } else { demand -= interleaves ? 1 : 2 }
    }

    /// A worker gives up its thread in the middle of this job, which keeps its place.
    package mutating func putBack(_ job: Job, interleaves: Bool) { waiting.prepend((job, interleaves)) }

    /// For a worker without a job. - Returns: nil if the worker must end, because nothing waits or the others suffice.
    package mutating func takeFirst() -> Job? {
        if demand > 2 * (workerCount - 1), let first = waiting.popFirst() { return first.job }
        workerCount -= 1
        return nil
    }

    /// For a worker that has one job, which `interleaves` or not.
    package mutating func takeSecond(beside interleaves: Bool) -> Job? {
        guard let first = waiting.first, (interleaves && first.interleaves) || workerCount > threadCount else { return nil }
        return waiting.removeFirst().job
    }
}

extension HashingQueue: Sendable where Job: Sendable {}
