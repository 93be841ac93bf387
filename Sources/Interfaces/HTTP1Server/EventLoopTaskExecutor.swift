/// Runs tasks on one event loop, so that a request's code never leaves the thread of its connection.
///
/// SwiftNIO offers an event loop as a serial executor (for actors) but not as a task executor, which is what
/// `Task(executorPreference:)` needs. Make one for each loop and keep it as long as its tasks run.
package final class EventLoopTaskExecutor: TaskExecutor {
    private let inbox: EventLoopInbox

    package init(inbox: EventLoopInbox) {
        self.inbox = inbox
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        // Unowned: the closure below keeps the executor as long as the job runs.
        inbox.execute { unsafe job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
