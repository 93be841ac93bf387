import AccessPolicy

extension Call {
    func getAccountSummary() throws(IAMError) -> IAMOutcome {
        let counts: [(String, Int)] = [
            ("Users", try directory.names(.user, account: account).count),
            ("Groups", try directory.names(.group, account: account).count),
            ("Roles", try directory.names(.role, account: account).count),
            ("Policies", try directory.names(.policy, account: account).count),
            ("AccessKeysPerUserQuota", Self.accessKeyCountMax), ("GroupsPerUserQuota", Self.groupCountMax),
            ("AttachedPoliciesPerUserQuota", Self.attachedPolicyCountMax),
            ("AttachedPoliciesPerGroupQuota", Self.attachedPolicyCountMax),
            ("AttachedPoliciesPerRoleQuota", Self.attachedPolicyCountMax), ("VersionsPerPolicyQuota", Self.versionCountMax),
            ("PolicySizeQuota", Self.documentByteCountMax), ("UserPolicySizeQuota", Self.documentByteCountMax),
            ("GroupPolicySizeQuota", Self.documentByteCountMax), ("AssumeRolePolicySizeQuota", Self.documentByteCountMax),
            ("StoredBytes", request.room.byteCount), ("StoredBytesQuota", request.room.byteCountMax),
            ("AccountMFAEnabled", 0), ("MFADevices", 0), ("MFADevicesInUse", 0),
        ]
        return IAMOutcome(["SummaryMap": .map(counts.map { IAMValue.Field(name: $0.0, value: .number($0.1)) })])
    }

    /// Everything that the account has, for those who audit or copy it.
    func getAccountAuthorizationDetails() throws(IAMError) -> IAMOutcome {
        let filter = Set(try parameters.texts("Filter"))
        let use = try directory.policyUse(account: account)
        let kinds: [(IAMResource.Kind, filter: String, list: String)] = [
            (.user, "User", "UserDetailList"), (.group, "Group", "GroupDetailList"), (.role, "Role", "RoleDetailList"),
            (.policy, "LocalManagedPolicy", "Policies"),
        ]
        var items: [(key: String, item: (kind: IAMResource.Kind, id: String))] = []
        for (kind, name, _) in kinds where filter.isEmpty || filter.contains(name) {
            for (name, id) in try directory.names(kind, account: account) {
                items.append(("\(kind.rawValue)/\(name)", (kind, id)))
            }
        }
        func byteCount(_ resource: IAMResource) -> Int {
            let texts = resource.trustPolicy.utf8.count + resource.description.utf8.count
            let documents = resource.documents.reduce(texts) { $0 + $1.text.utf8.count }
            return resource.tags.reduce(documents) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        }
        let page = try page(items, byteCount: byteCount) { item throws(IAMError) -> IAMResource? in
            try directory.known(try directory.resource(item.kind, id: item.id, account: account))
        }
        var lists: [IAMValue.Field] = []
        for (kind, _, list) in kinds {
            var details: [IAMValue] = []
            for resource in page.items where resource.kind == kind { details.append(try detail(resource, use)) }
            lists.append(IAMValue.Field(name: list, value: .list(details)))
        }
        return IAMOutcome(.fields(lists + page.rest))
    }

    private func detail(_ resource: IAMResource, _ use: PolicyUse) throws(IAMError) -> IAMValue {
        guard case .fields(var fields) = resource.answer(use: use) else { return [:] }
        var details: [IAMValue.Field] = []
        func add(_ name: String, _ values: [IAMValue]) { details.append(IAMValue.Field(name: name, value: .list(values))) }
        if resource.kind == .policy {
            add("PolicyVersionList", resource.documents.map { resource.answer(version: $0, document: true) })
            return .fields(fields + details)
        }
        let documents = resource.documents.map { document -> IAMValue in
            ["PolicyName": .text(document.name), "PolicyDocument": .text(document.text.percentEncoded)]
        }
        add("\(resource.kind.title)PolicyList", documents)
        if resource.kind == .user {
            var groups: [IAMValue] = []
            for id in resource.groups {
                groups.append(.text(try directory.known(try directory.resource(.group, id: id, account: account)).name))
            }
            add("GroupList", groups)
        }
        var attached: [IAMValue] = []
        for arn in resource.attachedPolicies { attached.append(try findPolicy(arn).attachedAnswer) }
        add("AttachedManagedPolicies", attached)
        // Boundary and tags are last on AWS.
        let end = fields.firstIndex { ["PermissionsBoundary", "Tags"].contains($0.name) } ?? fields.endIndex
        fields.insert(contentsOf: details, at: end)
        return .fields(fields)
    }

    /// Things of a user that this service does not have.
    static func nothing(_ name: String) -> Route.ActOn {
        { _ in { _ in IAMOutcome(Page<IAMValue>().answer(name)) } }
    }

    /// Nobody has a password.
    func noLoginProfile(_ user: IAMResource) throws(IAMError) -> IAMOutcome {
        throw .noSuchEntity("Login Profile for User \(user.name) cannot be found.")
    }

    func noPasswordPolicy() throws(IAMError) -> IAMOutcome {
        throw .noSuchEntity("The Password Policy with domain name \(account) cannot be found.")
    }
}
