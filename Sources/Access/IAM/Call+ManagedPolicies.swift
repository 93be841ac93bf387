import AccessPolicy

/// Versions of managed policies, and who has them.
extension Call {
    static let versionCountMax = 5

    enum Scope: String, CaseIterable { case all = "All", aws = "AWS", local = "Local" }
    enum Usage: String, CaseIterable { case permissions = "PermissionsPolicy", boundary = "PermissionsBoundary" }

    func listManagedPolicies() throws(IAMError) -> IAMOutcome {
        let scope: Scope = try parameters.choice("Scope") ?? .all
        let usage: Usage? = try parameters.choice("PolicyUsageFilter")
        let isOnlyAttached = try parameters.flag("OnlyAttached")
        let prefix = try parameters.text("PathPrefix") ?? "/"
        let use = try directory.policyUse(account: account)
        // Ready-made ones come first. They may have a name that one of the account's has too.
        var items = scope == .local ? [] : ReadyMadePolicies.all.map { ("aws/\($0.name)", $0.arn) }
        if scope != .aws {
            for (name, id) in try directory.names(.policy, account: account) { items.append(("local/\(name)", id)) }
        }
        let page = try page(items) { item throws(IAMError) -> IAMValue? in
            let own = try directory.resource(.policy, id: item, account: account)
            let policy = try directory.known(own ?? ReadyMadePolicies.byARN[item])
            let isAttached = use.attachments[policy.arn] != nil
            let isBoundary = use.boundaries[policy.arn] != nil
            guard policy.path.hasPrefix(prefix), !isOnlyAttached || isAttached || isBoundary,
                usage != .permissions || isAttached, usage != .boundary || isBoundary
            else { return nil }
            return policy.answer(isListed: true, use: use)
        }
        return IAMOutcome(page.answer("Policies"))
    }

    func createVersion(_ policy: IAMResource) throws(IAMError) -> IAMOutcome {
        var policy = policy
        let document = try policyDocument()
        guard policy.documents.count < Self.versionCountMax else {
            throw .limitExceeded(
                "A managed policy can have up to \(Self.versionCountMax) versions. Before you create a new version, you must "
                    + "delete an existing version.")
        }
        policy.addVersion(document, at: now, isDefault: try parameters.flag("SetAsDefault"))
        let answer: IAMValue = ["PolicyVersion": policy.documents.last.map { policy.answer(version: $0) }]
        return IAMOutcome(warning(of: document, in: answer), [try saved(policy)])
    }

    func getVersion(_ policy: IAMResource) throws(IAMError) -> IAMOutcome {
        let version = policy.documents[try versionIndex(policy)]
        return IAMOutcome(warning(of: version.text, in: ["PolicyVersion": policy.answer(version: version, document: true)]))
    }

    func deleteVersion(_ policy: inout IAMResource) throws(IAMError) {
        let index = try versionIndex(policy)
        guard policy.documents[index].name != policy.defaultVersion else {
            throw .deleteConflict("Cannot delete the default version of a policy.")
        }
        policy.documents.remove(at: index)
    }

    func setDefaultVersion(_ policy: inout IAMResource) throws(IAMError) {
        policy.defaultVersion = policy.documents[try versionIndex(policy)].name
    }

    func listVersions(_ policy: IAMResource) throws(IAMError) -> IAMOutcome {
        // `v9` stands before `v10`.
        let items = policy.documents.map { ("\($0.name.utf8.count)\($0.name)", $0) }
        return IAMOutcome(try page(items) { policy.answer(version: $0) }.answer("Versions"))
    }

    private func versionIndex(_ policy: IAMResource) throws(IAMError) -> Int {
        let name = try parameters.required("VersionId")
        guard let index = policy.documents.firstIndex(where: { $0.name == name }) else {
            throw .noSuchEntity("Policy \(policy.arn) version \(name) does not exist or is not attachable.")
        }
        return index
    }

    /// One list goes on behind the other, and the answer has them apart.
    func listEntities(_ policy: IAMResource) throws(IAMError) -> IAMOutcome {
        let filter = try parameters.text("EntityFilter")
        let prefix = try parameters.text("PathPrefix") ?? "/"
        let usage: Usage? = try parameters.choice("PolicyUsageFilter")
        var items: [(key: String, item: (kind: IAMResource.Kind, id: String))] = []
        for kind in [IAMResource.Kind.group, .role, .user] where filter == nil || filter == kind.title {
            for (name, id) in try directory.names(kind, account: account) {
                items.append(("\(kind.rawValue)/\(name)", (kind, id)))
            }
        }
        let page = try page(items) { item throws(IAMError) -> IAMResource? in
            let entity = try directory.known(try directory.resource(item.kind, id: item.id, account: account))
            let isMeant =
                usage != .boundary && entity.attachedPolicies.contains(policy.arn)
                || usage != .permissions && entity.boundary == policy.arn
            return isMeant && entity.path.hasPrefix(prefix) ? entity : nil
        }
        let lists = [IAMResource.Kind.group, .user, .role].map { kind in
            let entities = page.items.filter { $0.kind == kind }.map { entity -> IAMValue in
                ["\(kind.title)Name": .text(entity.name), "\(kind.title)Id": .text(entity.id)]
            }
            return IAMValue.Field(name: "Policy\(kind.title)s", value: .list(entities))
        }
        return IAMOutcome(.fields(lists + page.rest))
    }
}

extension IAMResource {
    mutating func addVersion(_ text: String, at now: Int, isDefault: Bool) {
        versionCount += 1
        documents.append(Document(name: "v\(versionCount)", text: text, createdAt: now))
        updatedAt = now
        if isDefault { defaultVersion = "v\(versionCount)" }
    }
}
