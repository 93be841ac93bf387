package import AccessPolicy

/// The result of one pair of an action and a resource in a simulation.
package struct SimulatedDecision {
    package var outcome: Decision.Outcome
    /// The policy whose statement decided; nil if none did.
    package var policy: Policy?
    package var why: String
    /// The keys that conditions examined, and that had no value.
    var missingKeys: Set<String> = []

    package init(_ request: Request, by policies: Policies, context: RequestContext) {
        var missing: Set<String> = []
        let decision = policies.decide(request) { key in
            let value = context(key)
            if value == nil { missing.insert(key.text) }
            return value
        }
        outcome = decision.outcome
        policy = decision.policy
        why = decision.why
        missingKeys = missing
    }
}

/// Decides a simulated request with what IAM's records do not have, such as the bucket's policy.
package typealias RequestSimulator = @Sendable (Request, Policies, RequestContext) -> SimulatedDecision
