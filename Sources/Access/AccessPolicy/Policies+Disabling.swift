extension Policies {
    /// Whether an identity policy denies every action on every resource, either always or to sessions as old as this one.
    /// That is how users are disabled and how sessions are revoked.
    ///
    /// - Parameter sessionIssuedAt: in seconds since 1970; nil for a lasting access key.
    package func denyEverything(sessionIssuedAt: Int?) -> Bool {
        for policy in identity {
            for statement in policy.statements where statement.deniesEverything {
                if statement.conditions.allSatisfy({ $0.revokesSession(issuedAt: sessionIssuedAt) }) { return true }
            }
        }
        return false
    }
}

extension Statement {
    fileprivate var deniesEverything: Bool { !isAllow && resources.isEverything && !isNotResource && actions.inverted.isEmpty }
}

extension Condition {
    fileprivate func revokesSession(issuedAt: Int?) -> Bool {
        guard let issuedAt, key == .asked(ContextKey(.tokenIssueTime)), !isNegated, case .times(let times, let order) = test,
            order == .less || order == .lessOrEqual
        else { return false }
        return times.contains { order.holds(Double(issuedAt), $0) }
    }
}
