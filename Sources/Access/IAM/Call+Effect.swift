import AccessPolicy

/// What a call does to rights. It decides how long the call still works as the disk fills.
package enum IAMEffect: Sendable {
    /// It makes a user, a group, a role, a policy or a key.
    case creates
    /// It may take a right away: even a tag or another policy can deny something.
    case edits
    /// An edit that is `Call.isRevoking`, but that can be repeated without end.
    case restricts
    /// It has nothing left to change when it is repeated, and no other call of this kind undoes it.
    case revokes
}

extension Call {
    func effect(of changes: [IAMChange]) -> IAMEffect {
        func text(_ name: String) -> String { (try? parameters.text(name)) ?? "" }
        switch action {
        case .createUser, .createGroup, .createRole, .createPolicy, .createAccessKey: return .creates
        case .updateAccessKey where isRevoking:
            return text("Status") == AccessKey.Status.inactive.rawValue ? .revokes : .restricts
        case .putUserPolicy where isRevoking, .putRolePolicy where isRevoking:
            if text("PolicyName") == RevokingPolicy.ban.name {
                return text("PolicyDocument") == RevokingPolicy.ban.text ? .revokes : .restricts
            }
            return changes.contains { ($0.value?.count ?? 0) > directory.records[$0.key]?.count ?? 0 } ? .revokes : .restricts
        case .deleteUserPolicy, .deleteRolePolicy:
            return RevokingPolicy.names.contains(text("PolicyName")) ? .restricts : .revokes
        default:
            if ["Delete", "Detach", "Remove"].contains(where: { request.action.hasPrefix($0) }) { return .revokes }
            return isRevoking ? .restricts : .edits
        }
    }
}
