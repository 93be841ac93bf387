extension Policies {
    /// Whether a statement may withhold the action from some resources while it is allowed on others around them.
    package func makeExceptions(to action: Action) -> Bool {
        let limits: [Policy] = [boundary, resource].compactMap { $0 }
        for policy in identity + session + limits {
            for statement in policy.statements where statement.actions.contains(action) {
                if statement.isNotResource || (!statement.isAllow && !statement.resources.isEverything) { return true }
            }
        }
        return false
    }

    /// Whether the same statements of the action cover every resource whose ARN begins with `prefix`. False if in doubt.
    package func treatAlike(resourcesBeginningWith prefix: String, for action: Action) -> Bool {
        let limits: [Policy] = [boundary, resource].compactMap { $0 }
        for policy in identity + session + limits {
            for statement in policy.statements where statement.actions.contains(action) {
                // There, a variable without a value can count as a match.
                if statement.isNotResource, !statement.resources.variableKeys.isEmpty { return false }
                if !statement.resources.treatsAlike(textsBeginningWith: prefix) { return false }
            }
        }
        return true
    }
}
