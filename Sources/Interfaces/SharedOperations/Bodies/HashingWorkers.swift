import Fairness
import NIOPosix
import Synchronization

/// Runs a `HashingQueue` on a pool of threads. A worker goes from job to job by itself, and takes on a second one between two strips.
final class HashingWorkers: Sendable {
    /// After so many bytes, about a millisecond, a worker goes behind the pool's other work. That includes the probe of `AccountTurns`.
    private static let stintByteCount = 512 << 10

    private let threads: NIOThreadPool
    private let queue: Mutex<HashingQueue<HashingJob>>
    let aloneByteCount = Atomic<Int>(0)
    let pairedByteCount = Atomic<Int>(0)

    init(threads: NIOThreadPool) {
        self.threads = threads
        queue = Mutex(HashingQueue(threadCount: threads.numberOfThreads))
    }

    func start(_ job: HashingJob) {
        if queue.withLock({ $0.enter(job, interleaves: job.upload.interleaves) }) { submitWorker() }
    }

    private func submitWorker() {
        threads.submit { [self] state in
            // A pool that has stopped calls this on another thread. The uploads that wait for their digests must still get them.
            if case .active = state { work(byteCountMax: Self.stintByteCount) } else { work(byteCountMax: .max) }
        }
    }

    private func work(byteCountMax: Int) {
        var (first, second): (HashingJob?, HashingJob?) = (nil, nil)
        var (alone, paired) = (0, 0)
        defer {
            aloneByteCount.add(alone, ordering: .relaxed)
            pairedByteCount.add(2 * paired, ordering: .relaxed)
        }
        while alone + paired < byteCountMax {
            guard var job = first.take() ?? second.take() ?? queue.withLock({ $0.takeFirst() }) else { return }
            guard job.findContent() else {
                finish(job)
                continue
            }
            let interleaves = job.upload.interleaves
            if var other = second.take() ?? queue.withLock({ $0.takeSecond(beside: interleaves) }) {
                if other.findContent() {
                    paired += job.hashStrip(beside: &other)
                    second = other
                } else {
                    finish(other)
                }
            } else {
                alone += job.hashStrip()
            }
            first = job
        }
        for case var job? in [second, first] {
            if job.findContent() {
                queue.withLock { [job] in $0.putBack(job, interleaves: job.upload.interleaves) }
            } else {
                finish(job)
            }
        }
        submitWorker()
    }

    private func finish(_ job: HashingJob) {
        job.batch.turn?.end()
        // Under the lock, or the upload could enter again before it has left, and start a worker that nobody needs.
        let waiter = queue.withLock { queue in
            let (next, waiter) = job.upload.finish(job)
            queue.finish(next: next, interleaves: job.upload.interleaves)
            return waiter
        }
        waiter?.resume()
    }
}
