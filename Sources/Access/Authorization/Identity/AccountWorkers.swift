import Dispatch
import Fairness
import RequestLog
import Synchronization

/// Does one account's costly work away from the event loops, a job at a time, so that the account waits only for itself.
final class AccountWorker: TaskExecutor {
    /// What all tenants of the account have in common.
    fileprivate final class Line: Sendable {
        struct Job: Sendable {
            let run: @Sendable () -> Void
        }

        let lock = AsyncLock()
        let thread = DispatchQueue(label: "account")
        let jobs = Mutex(FairQueue<Int, Job>())
    }

    private let line: Line
    private let claim: Claim

    fileprivate init(_ line: Line, _ claim: Claim) { (self.line, self.claim) = (line, claim) }

    /// For work that also suspends.
    var lock: AsyncLock { line.lock }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        submit { unsafe job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }

    private func submit(_ job: @escaping @Sendable () -> Void) {
        line.jobs.withLock { _ = $0.add(Line.Job(run: job), claim, of: 0) }
        line.thread.async { [line] in line.jobs.withLock { $0.takeBatch(capacity: 1) }.first?.run() }
    }

    func run<Value: Sendable, Failure: Error>(_ work: @escaping @Sendable () throws(Failure) -> Value) async throws(Failure)
        -> Value
    {
        let result: Result<Value, Failure> = await withCheckedContinuation { caller in
            submit { caller.resume(returning: Result(catching: work)) }
        }
        return try result.get()
    }

    /// Unlike `Task.sleep`, it also waits if the client has gone.
    func pause(for time: Duration) async {
        guard time > .zero else { return }
        let waiting = Phase.share.enter()
        defer { waiting.end() }
        await withCheckedContinuation { (caller: CheckedContinuation<Void, Never>) in
            line.thread.asyncAfter(deadline: .now() + .microseconds(Int(time / .microseconds(1)))) { caller.resume() }
        }
    }
}

/// Only the operator creates accounts, which bounds their number.
final class AccountWorkers: Sendable {
    private let lines = Mutex<[String: AccountWorker.Line]>([:])
    private let weights: TenantWeights

    init(weights: TenantWeights = TenantWeights()) { self.weights = weights }

    /// - Parameter tenant: whose jobs the worker takes, if that is known.
    subscript(account: String, tenant: Tenant? = nil) -> AccountWorker {
        let line = lines.withLock { lines in
            let line = lines[account] ?? AccountWorker.Line()
            lines[account] = line
            return line
        }
        return AccountWorker(line, weights.claim(of: tenant?.label ?? ""))
    }
}
