import AccessPolicy
import IAM
import Synchronization

/// Notes which records the lookup of one caller reads, and stops a lookup that is too costly for an event loop.
final class CallerMeter: PolicyMeter {
    static let needsWorker = IAMError("SlowDown", 503, "The caller's policies are being loaded.")
    private static let decodedByteCountMax = 32 << 10

    private let budget: PolicyBudget
    private let account: String
    private let isOnWorker: Bool
    private let progress = Mutex<(keys: [String], decoded: Int, compiled: Int)>(([], 0, 0))

    init(_ budget: PolicyBudget, account: String, isOnWorker: Bool) {
        (self.budget, self.account, self.isOnWorker) = (budget, account, isOnWorker)
    }

    var keys: [String] { progress.withLock { $0.keys } }

    func willDecode(_ key: String, byteCount: Int) throws(IAMError) {
        let total = progress.withLock { progress in
            progress.keys.append(key)
            progress.decoded += byteCount
            return progress.decoded
        }
        guard isOnWorker || total <= Self.decodedByteCountMax else { throw Self.needsWorker }
    }

    func willCompile(byteCount: Int) throws(IAMError) {
        let total = progress.withLock { progress in
            progress.compiled += byteCount
            return progress.compiled
        }
        if total <= PolicyBudget.freeByteCount { return }
        guard isOnWorker else { throw Self.needsWorker }
        if budget.isExhausted(by: account) { throw IAMError(S3Error.policiesTooCostly) }
    }

    func didCompile(_ policy: Policy) { budget.charge(policy, to: account) }
}

extension S3Error {
    /// Never sent to a client. Pass it to `IAMStore.loadCaller`, and authenticate the request again.
    static func coldCaller(accessKey: String, token: String?) -> S3Error {
        let details: [Detail] = [accessKey, token].compactMap { text in text.map { Detail("Credential", $0) } }
        return S3Error("ColdCaller", .serviceUnavailable, CallerMeter.needsWorker.message, details: details)
    }

    package var isColdCaller: Bool { code == "ColdCaller" }

    var coldCredential: (accessKey: String, token: String?) { (details[0].value, details.dropFirst().first?.value) }
}
