import AccessPolicy

/// CreateUser, GetUser, UpdateUser, DeleteUser, ListUsers, and the same for groups, roles and managed policies.
extension Call {
    /// - Parameter new: with what all kinds have.
    func create(_ new: IAMResource) throws(IAMError) -> IAMOutcome {
        var new = new
        switch new.kind {
        case .user: new.boundary = try boundary()
        case .group: break
        case .role:
            new.boundary = try boundary()
            try setTrustPolicy(of: &new, "AssumeRolePolicyDocument")
            new.description = try parameters.text("Description") ?? ""
            new.sessionSecondsMax = try parameters.number("MaxSessionDuration", in: 3600...43_200) ?? 3600
        case .policy:
            new.description = try parameters.text("Description") ?? ""
            new.addVersion(try policyDocument(), at: now, isDefault: true)
        }
        if new.kind != .group { new.tags = try parameters.tags() }
        guard try directory.resource(new.kind, name: new.name, account: account) == nil else { throw .taken(new) }
        var answer: IAMValue = [new.kind.title: new.answer()]
        if let document = new.documents.first { answer = warning(of: document.text, in: answer) }
        return IAMOutcome(answer, [try saved(new), named(new)])
    }

    func get(_ resource: IAMResource) throws(IAMError) -> IAMOutcome {
        let use = resource.kind == .policy ? try directory.policyUse(account: account) : PolicyUse()
        return IAMOutcome([resource.kind.title: resource.answer(use: use)])
    }

    /// Gives a user or a group another name or path.
    func rename(_ resource: IAMResource) throws(IAMError) -> IAMOutcome {
        var new = resource
        new.name = try parameters.text("New\(resource.kind.title)Name") ?? resource.name
        new.path = try parameters.text("NewPath") ?? resource.path
        // AWS asks for the permission on both.
        try authorize(new.arn, resource)
        if new.name.lowercased() == resource.name.lowercased() { return IAMOutcome([:], [try saved(new)]) }
        guard try directory.resource(new.kind, name: new.name, account: account) == nil else { throw .taken(new) }
        return IAMOutcome([:], [try saved(new), named(resource, isGone: true), named(new)])
    }

    func updateRole(_ role: IAMResource) throws(IAMError) -> IAMOutcome {
        var role = role
        role.description = try parameters.text("Description") ?? role.description
        if action == .updateRoleDescription { return IAMOutcome(["Role": role.answer()], [try saved(role)]) }
        role.sessionSecondsMax =
            try parameters.number("MaxSessionDuration", in: 3600...43_200) ?? role.sessionSecondsMax
        return IAMOutcome([:], [try saved(role)])
    }

    func updateTrustPolicy(_ role: inout IAMResource) throws(IAMError) {
        try setTrustPolicy(of: &role, "PolicyDocument")
    }

    /// Nothing that others refer to goes away, and nothing goes that somebody might still need.
    func delete(_ resource: IAMResource) throws(IAMError) -> IAMOutcome {
        func refuse(_ condition: Bool, _ first: String) throws(IAMError) {
            if condition { throw .deleteConflict("Cannot delete entity, must \(first) first.") }
        }
        switch resource.kind {
        case .policy:
            let use = try directory.policyUse(account: account)
            guard use.attachments[resource.arn] == nil, use.boundaries[resource.arn] == nil else {
                throw .deleteConflict("Cannot delete a policy attached to entities.")
            }
            guard resource.documents.count == 1 else {
                throw .deleteConflict(
                    "This policy has more than one version. Before you delete a policy, you must delete the policy's versions. "
                        + "The default version is deleted with the policy.")
            }
        case .user, .group, .role:
            try refuse(!resource.attachedPolicies.isEmpty, "detach all policies")
            // Removing these first would revive the user's sessions until it is deleted.
            let staying: [String] = resource.kind == .user ? RevokingPolicy.names : []
            try refuse(resource.documents.contains { !staying.contains($0.name) }, "delete policies")
            try refuse(!resource.accessKeys.isEmpty, "delete access keys")
            try refuse(!resource.groups.isEmpty, "remove users from group")
            if resource.kind == .group { try refuse(try hasMembers(resource), "remove users from group") }
        }
        var change = try saved(resource)
        change.value = nil
        return IAMOutcome([:], [change, named(resource, isGone: true)])
    }

    func list(_ kind: IAMResource.Kind, _ pathPrefix: String) throws(IAMError) -> IAMOutcome {
        let names = try directory.names(kind, account: account)
        let page = try page(names, byteCount: \IAMValue.textByteCount) { id throws(IAMError) -> IAMValue? in
            let resource = try directory.known(try directory.resource(kind, id: id, account: account))
            return resource.path.hasPrefix(pathPrefix) ? resource.answer(isListed: true) : nil
        }
        return IAMOutcome(page.answer("\(kind.title)s"))
    }
}

extension IAMError {
    fileprivate static func taken(_ resource: IAMResource) -> IAMError {
        alreadyExists(
            resource.kind == .policy
                ? "A policy called \(resource.name) already exists. Duplicate names are not allowed."
                : "\(resource.kind.title) with name \(resource.name) already exists.")
    }
}
