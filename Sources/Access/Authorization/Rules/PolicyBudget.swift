package import AccessPolicy
import IAM
import Synchronization

/// Bounds what an account's large policies cost beyond the caches: the time that event loops spend compiling them, and the memory
/// of those that slow requests still hold after their eviction.
package final class PolicyBudget: Sendable {
    /// So much text is compiled for a request even if its account has exhausted the budget.
    static let freeByteCount = 2 << 10
    /// A request that compiles or evaluates more text can take milliseconds for that.
    static let costlyByteCount = 16 << 10
    /// Compiling may take a tenth of the time, and one second at a stretch.
    private static let timeFactor = 10
    private static let debtMax = Duration.seconds(10)

    private struct Held: Sendable {
        weak var policy: Policy?
        let byteCount: Int
    }

    private struct Account: Sendable {
        var paidAt: ContinuousClock.Instant?
        /// Includes those that were freed since the last sweep.
        var held: [Held] = []
        var byteCount = 0
    }

    private let byteCountMax: Int
    private let accounts = Mutex<[String: Account]>([:])

    /// - Parameter byteCountMax: for each account. It must exceed what the caches hold.
    package init(byteCountMax: Int) { self.byteCountMax = byteCountMax }

    package func isExhausted(by name: String, at now: ContinuousClock.Instant = .now) -> Bool {
        accounts.withLock { accounts in
            guard var account = accounts[name] else { return false }
            if let paidAt = account.paidAt, paidAt > now + Self.debtMax { return true }
            guard account.byteCount > byteCountMax else { return false }
            account.held.removeAll { $0.policy == nil }
            account.byteCount = account.held.reduce(0) { $0 + $1.byteCount }
            accounts[name] = account
            return account.byteCount > byteCountMax
        }
    }

    /// Counts the policy until it is freed.
    package func charge(_ policy: Policy, to name: String) {
        guard policy.byteCount > Self.freeByteCount else { return }
        accounts.withLock { accounts in
            accounts[name, default: Account()].held.append(Held(policy: policy, byteCount: policy.memoryByteCount))
            accounts[name]?.byteCount += policy.memoryByteCount
        }
    }

    package func charge(_ time: Duration, to name: String, at now: ContinuousClock.Instant = .now) {
        accounts.withLock { accounts in
            let start = max(accounts[name]?.paidAt ?? now, now)
            accounts[name, default: Account()].paidAt = start + time * Self.timeFactor
        }
    }
}

/// Charges the lookup of one caller to its account.
final class CallerMeter: PolicyMeter {
    /// No policy takes longer, unless the process was held up.
    private static let timeMax = Duration.milliseconds(5)

    private let budget: PolicyBudget
    private let account: String
    private let progress = Mutex<(byteCount: Int, start: ContinuousClock.Instant)>((0, .now))

    init(_ budget: PolicyBudget, account: String) { (self.budget, self.account) = (budget, account) }

    func willCompile(byteCount: Int) throws(IAMError) {
        let total = progress.withLock { progress in
            progress = (progress.byteCount + byteCount, .now)
            return progress.byteCount
        }
        if total > PolicyBudget.freeByteCount, budget.isExhausted(by: account) { throw IAMError(S3Error.policiesTooCostly) }
    }

    func didCompile(_ policy: Policy) {
        budget.charge(policy, to: account)
        let (total, start) = progress.withLock { $0 }
        if total > PolicyBudget.costlyByteCount { budget.charge(min(start.duration(to: .now), Self.timeMax), to: account) }
    }
}

extension S3Error {
    static let policiesTooCostly = S3Error(
        "SlowDown", .serviceUnavailable, "The account uses too many large policies at once. Please reduce your request rate.",
        headers: [Detail("Retry-After", "1")])
}
