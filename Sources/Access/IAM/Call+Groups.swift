/// Who is in which group. The user keeps it, so that a group has no record that grows with its members.
extension Call {
    /// As on AWS.
    static let groupCountMax = 10

    func addToGroup(_ group: IAMResource) throws(IAMError) -> IAMOutcome {
        var user = try find(.user, try parameters.required("UserName"))
        guard !user.groups.contains(group.id) else { return IAMOutcome() }
        guard user.groups.count < Self.groupCountMax else {
            throw .limitExceeded("Cannot exceed quota for GroupsPerUser: \(Self.groupCountMax)")
        }
        user.groups.append(group.id)
        return IAMOutcome([:], [try saved(user)])
    }

    func removeFromGroup(_ group: IAMResource) throws(IAMError) -> IAMOutcome {
        var user = try find(.user, try parameters.required("UserName"))
        user.groups.removeAll { $0 == group.id }
        return IAMOutcome([:], [try saved(user)])
    }

    func listGroups(_ user: IAMResource) throws(IAMError) -> IAMOutcome {
        var groups: [(key: String, item: IAMResource)] = []
        for id in user.groups {
            let group = try directory.known(try directory.resource(.group, id: id, account: account))
            groups.append((group.name.lowercased(), group))
        }
        return IAMOutcome(try page(groups) { $0.answer(isListed: true) }.answer("Groups"))
    }

    /// GetGroup: the group and its users.
    func getGroup(_ group: IAMResource) throws(IAMError) -> IAMOutcome {
        let page = try page(try directory.names(.user, account: account)) { id throws(IAMError) in
            let user = try directory.known(try directory.resource(.user, id: id, account: account))
            return user.groups.contains(group.id) ? user.answer(isListed: true) : nil
        }
        let fields = [
            IAMValue.Field(name: "Group", value: group.answer()), IAMValue.Field(name: "Users", value: .list(page.items)),
        ]
        return IAMOutcome(.fields(fields + page.rest))
    }

    func hasMembers(_ group: IAMResource) throws(IAMError) -> Bool {
        for (_, id) in try directory.names(.user, account: account) {
            let user = try directory.known(try directory.resource(.user, id: id, account: account))
            if user.groups.contains(group.id) { return true }
        }
        return false
    }
}
