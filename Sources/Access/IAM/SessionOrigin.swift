import AccessPolicy

/// The user who assumed a role, directly or through other sessions. The role's session ends with that user.
///
/// A token carries it as a tag that no client can set, so that releases that do not know it still accept the token.
struct SessionOrigin: Sendable {
    static let tagKey = "#origin"

    let account: String
    let userID: String
    /// When the first session of the chain began, in seconds since 1970.
    let issuedAt: Int

    var tag: Tag { Tag(key: Self.tagKey, value: "\(account) \(userID) \(issuedAt)") }

    /// For a session that this caller begins now. Nil if no user is behind the caller.
    init?(of caller: Caller, now: Int) {
        guard let user = caller.user else { return nil }
        (account, userID) = (user.account, user.id)
        issuedAt = caller.origin?.issuedAt ?? caller.sessionIssuedAt ?? now
    }

    init?(_ session: Session) throws(IAMError) {
        guard let tag = session.tags.first(where: { $0.key == Self.tagKey }) else { return nil }
        let fields = tag.value.split(separator: " ")
        guard fields.count == 3, let time = Int(fields[2]) else { throw .invalidToken }
        (account, userID, issuedAt) = (String(fields[0]), String(fields[1]), time)
    }
}

extension Caller {
    /// The user behind the key or the session. Nil for a root user, its federated users, and web identities.
    var user: (account: String, id: String)? {
        if let origin { return (origin.account, origin.userID) }
        guard let account = principal.account else { return nil }
        switch principal.kind {
        case .user: return (account, principal.userID)
        case .federatedUser(_, let id) where id != account: return (account, id)
        default: return nil
        }
    }

    /// The accounts besides its own on whose records the caller depends.
    package var originAccounts: [String] {
        guard let origin, origin.account != principal.account else { return [] }
        return [origin.account]
    }

    /// The key of the record of the user behind the caller, or else of its role. It is the same for all keys and sessions.
    package var lastingRecordKey: String? {
        if let user { return IAMResource.key(.user, id: user.id, account: user.account) }
        guard case .roleSession = principal.kind, let account = principal.account else { return nil }
        return IAMResource.key(.role, id: String(principal.userID.prefix { $0 != ":" }), account: account)
    }
}
