package import NIOCore
package import NIOPosix
import Synchronization

/// Threads for what is too long for an event loop: to hash large bodies (MD5 costs 1.7 ms per MiB), to read and write large documents.
package struct S3HashingPool: Sendable {
    package let threads: NIOThreadPool
    let workers: HashingWorkers

    /// - Parameter threads: started, and shut down after the last request, by the owner of the pool.
    package init(threads: NIOThreadPool) {
        self.threads = threads
        workers = HashingWorkers(threads: threads)
    }

    /// The bytes of uploads that a thread has hashed alone, and beside those of another upload.
    package var hashedByteCounts: (alone: Int, paired: Int) {
        (workers.aloneByteCount.load(ordering: .relaxed), workers.pairedByteCount.load(ordering: .relaxed))
    }

    /// Runs work on one of the threads; the future completes on `eventLoop`. It fails only when the pool has been shut down.
    package func start<Result: Sendable>(
        on eventLoop: any EventLoop, _ work: @escaping @Sendable () -> Result
    ) -> EventLoopFuture<Result> {
        threads.runIfActive(eventLoop: eventLoop, work)
    }
}
