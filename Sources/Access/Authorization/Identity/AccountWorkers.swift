import Dispatch
import RequestLog
import Synchronization

/// Does one account's costly work in order and away from the event loops, so that the account waits only for itself.
final class AccountWorker: TaskExecutor {
    /// For work that also suspends.
    let turn = AsyncLock()
    private let queue = DispatchQueue(label: "account")

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        queue.async { unsafe job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }

    func run<Value: Sendable, Failure: Error>(_ work: @escaping @Sendable () throws(Failure) -> Value) async throws(Failure)
        -> Value
    {
        let result: Result<Value, Failure> = await withCheckedContinuation { caller in
            queue.async { caller.resume(returning: Result(catching: work)) }
        }
        return try result.get()
    }

    /// Unlike `Task.sleep`, it also waits if the client has gone.
    func pause(for time: Duration) async {
        guard time > .zero else { return }
        let waiting = Phase.share.enter()
        defer { waiting.end() }
        await withCheckedContinuation { (caller: CheckedContinuation<Void, Never>) in
            queue.asyncAfter(deadline: .now() + .microseconds(Int(time / .microseconds(1)))) { caller.resume() }
        }
    }
}

/// Only the operator creates accounts, which bounds their number.
final class AccountWorkers: Sendable {
    private let workers = Mutex<[String: AccountWorker]>([:])

    subscript(account: String) -> AccountWorker {
        workers.withLock { workers in
            let worker = workers[account] ?? AccountWorker()
            workers[account] = worker
            return worker
        }
    }
}
