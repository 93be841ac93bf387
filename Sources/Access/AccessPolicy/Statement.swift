/// One statement, compiled.
struct Statement: Sendable {
    var id: String?
    var isAllow: Bool
    /// nil where there is no such element, because the policy belongs to the principal.
    var principals: PrincipalList?
    var isNotPrincipal: Bool
    var actions: ActionSet
    /// As they are written. No decision looks at them.
    var actionNames: [String]
    /// Empty where there is no such element, because the policy belongs to the resource.
    var resources: PatternList
    var isNotResource: Bool
    /// Those of `actionNames` that are on buckets while all resources are objects, or the reverse. Only for warnings.
    var misplacedActions: [Action] = []
    var conditions: [Condition]
}

extension Statement {
    /// How closely the statement names who asks; nil if it does not apply. It must have the action.
    func grant(_ inquiry: Inquiry) -> Grant? {
        guard covers(inquiry) else { return nil }
        var grant = Grant.direct
        if let principals {
            if isNotPrincipal {
                guard !principals.listsAll(of: inquiry.request.principal) else { return nil }
            } else {
                guard let named = principals.grant(to: inquiry.request.principal) else { return nil }
                grant = named
            }
        }
        for condition in conditions where !condition.holds(isAllow: isAllow, inquiry) { return nil }
        return grant
    }

    private func covers(_ inquiry: Inquiry) -> Bool {
        if resources.isEmpty || resources.isEverything { return !isNotResource }
        let resource = inquiry.request.resource
        guard inquiry.admits(resource) else { return false }
        // A variable without a value matches nothing; but an Allow with NotResource must not become wider by that.
        return isNotResource != resources.matches(resource, inquiry, unknown: isAllow && isNotResource)
    }

    var isPublic: Bool {
        isAllow && !(principals?.isFixed ?? true) && !conditions.contains { $0.fixesRequester }
    }
}
