package import NIOCore
package import NIOPosix

/// Threads for what is too long for an event loop: to hash large bodies (MD5 costs 1.7 ms per MiB), to read and write large documents.
package struct S3HashingPool: Sendable {
    package let threads: NIOThreadPool

    /// - Parameter threads: started, and shut down after the last request, by the owner of the pool.
    package init(threads: NIOThreadPool) {
        self.threads = threads
    }

    /// Runs work on one of the threads; the future completes on `eventLoop`. It fails only when the pool has been shut down.
    package func start<Result: Sendable>(
        on eventLoop: any EventLoop, _ work: @escaping @Sendable () -> Result
    ) -> EventLoopFuture<Result> {
        threads.runIfActive(eventLoop: eventLoop, work)
    }
}
