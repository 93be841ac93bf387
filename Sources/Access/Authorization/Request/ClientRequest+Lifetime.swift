import AccessPolicy
import IAM

/// How the right of an admitted request can end while the state stays the same.
extension ClientRequest {
    /// When its caller's key or session expires, in milliseconds UTC.
    package var expiryMilliseconds: UInt64? { identity.recorded?.expiresAt.map { UInt64(clamping: $0) * 1000 } }

    /// Whether a policy of its caller or its bucket asks for the time.
    package var isDecidedByClock: Bool {
        if right?.held?.rules.policy?.readsClock == true { return true }
        guard let policies = identity.recorded?.caller.policies else { return false }
        return policies.boundary?.readsClock == true || (policies.identity + policies.session).contains(where: \.readsClock)
    }
}
