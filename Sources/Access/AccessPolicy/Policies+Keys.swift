extension Policies {
    /// True only if no decision on this action can depend on which object of the bucket is named. No condition sees the key, so
    /// only the statements' resources can.
    package func decideAlike(_ action: Action, onAllObjectsIn bucket: String) -> Bool {
        let prefix = Request.arn(bucket: bucket, key: "")
        func isAlike(_ policy: Policy?) -> Bool {
            policy?.statements.allSatisfy { !$0.actions.contains(action) || $0.resources.matchesAllOrNone(after: prefix) }
                ?? true
        }
        return identity.allSatisfy(isAlike) && session.allSatisfy(isAlike) && isAlike(boundary) && isAlike(resource)
    }
}
