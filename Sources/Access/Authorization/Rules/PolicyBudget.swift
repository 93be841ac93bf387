package import AccessPolicy
import Fairness
import Synchronization

/// Bounds what an account's policies cost beyond the caches: the time spent compiling them, and the memory
/// of those that slow requests still hold after their eviction.
package final class PolicyBudget: Sendable {
    /// So much text is compiled for a request at once, even if its account has exhausted the budget.
    static let freeByteCount = 2 << 10
    /// Matching takes time in proportion to the policies' length times the resource's. This is 16 KiB for a short key.
    static let costlyProduct = 128 * (16 << 10)
    /// Compiling may take a quarter of the time, and one second at a stretch.
    private static let timeFactor = 4
    private static let debtMax = Duration.seconds(4)
    private static let waitingCountMax = 1024

    private struct Held: Sendable {
        weak var policy: Policy?
        let byteCount: Int
    }

    private struct Account: Sendable {
        var paidAt: ContinuousClock.Instant?
        /// Includes those that were freed since the last sweep.
        var held: [Held] = []
        var byteCount = 0
        var sweptCount = 0

        mutating func sweep() {
            held.removeAll { $0.policy == nil }
            (byteCount, sweptCount) = (held.reduce(0) { $0 + $1.byteCount }, held.count)
        }

        mutating func add(_ policy: Policy) {
            if held.count > 2 * sweptCount + 64 { sweep() }
            held.append(Held(policy: policy, byteCount: policy.memoryByteCount))
            byteCount += policy.memoryByteCount
        }
    }

    private let byteCountMax: Int
    private let accounts = Mutex<[String: Account]>([:])
    private let workers = AccountWorkers()

    /// - Parameter byteCountMax: for each account. It must exceed what the caches hold.
    package init(byteCountMax: Int) { self.byteCountMax = byteCountMax }

    /// Does the work away from the event loops, as soon as the account's share of the time allows.
    /// - Throws: `refusal` if too much of the account's work is waiting already.
    func run<Value: Sendable, Failure: Error>(
        for name: String, refusal: Failure, _ work: @escaping @Sendable () throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        let worker = workers[name]
        guard worker.lock.waitingCount < Self.waitingCountMax else { throw refusal }
        await worker.lock.lock()
        defer { worker.lock.unlock() }
        await worker.pause(for: pause(of: name))
        return try await worker.run { [self] () throws(Failure) -> Value in
            let start = ContinuousClock.now
            // Nothing takes longer, unless the process was held up.
            defer { charge(min(start.duration(to: .now), .seconds(1)), to: name) }
            return try work()
        }
    }

    /// How long the account must wait before it compiles again.
    package func pause(of name: String, at now: ContinuousClock.Instant = .now) -> Duration {
        let paidAt = accounts.withLock { $0[name]?.paidAt }
        return max(.zero, now.duration(to: paidAt ?? now) - Self.debtMax)
    }

    /// Whether the account holds too many compiled policies.
    package func isExhausted(by name: String) -> Bool {
        accounts.withLock { accounts in
            if accounts[name]?.byteCount ?? 0 > byteCountMax { accounts[name]?.sweep() }
            return accounts[name]?.byteCount ?? 0 > byteCountMax
        }
    }

    /// Counts the policy until it is freed. Small ones count too, because one caller can have dozens.
    package func charge(_ policy: Policy, to name: String) {
        accounts.withLock { $0[name, default: Account()].add(policy) }
    }

    package func charge(_ time: Duration, to name: String, at now: ContinuousClock.Instant = .now) {
        accounts.withLock { accounts in
            let start = max(accounts[name]?.paidAt ?? now, now)
            accounts[name, default: Account()].paidAt = start + time * Self.timeFactor
        }
    }
}

extension S3Error {
    package static let clientLeft = S3Error("RequestTimeout", .badRequest, "The client left while its request waited.")
    package static let policiesTooCostly = S3Error(
        "SlowDown", .serviceUnavailable, "The account uses too many large policies at once. Please reduce your request rate.",
        headers: [Detail("Retry-After", "1")])
}

extension ClientRequest {
    /// Whether its policies are so large that a decision should not run on an event loop.
    package var isCostlyToDecide: Bool { isCostly(toDecideBy: right?.held) }

    func isCostly(toDecideBy held: HeldRules?) -> Bool {
        let own: Int = identity.recorded?.policyByteCount ?? 0
        let ofBucket: Int = held?.rules.policy?.byteCount ?? 0
        return (own + ofBucket) * (128 + key.count) > PolicyBudget.costlyProduct
    }
}
