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
}
