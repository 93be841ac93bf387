/// Who makes a request.
package struct Principal: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        case anonymous
        /// The root user of an account.
        case root
        case user
        /// A session with the role of this ARN.
        case roleSession(role: String)
        /// A session that this user or root user has got by GetFederationToken.
        case federatedUser(issuerARN: String, issuerID: String)
        /// Somebody whom this identity provider vouches for, and who asks for a role.
        case webIdentity(provider: String)
        case service(String)
    }

    package var kind: Kind
    /// Twelve digits; nil for whoever has none.
    package var account: String?
    /// Of a session, the session's own: `arn:aws:sts::111122223333:assumed-role/Role/session`.
    package var arn: String?
    /// As `aws:userid` shows it: `AIDA…`, or `AROA…:session`.
    package var userID: String
    /// The id by which S3 names the account as an owner.
    package var canonicalID: String?

    package static let anonymous = Principal(kind: .anonymous, userID: "anonymous")

    package init(kind: Kind, account: String? = nil, arn: String? = nil, userID: String, canonicalID: String? = nil) {
        self.kind = kind
        self.account = account
        self.arn = arn
        self.userID = userID
        self.canonicalID = canonicalID
    }
}

extension Principal {
    /// The role behind a session, or the user behind a federated user.
    var role: (arn: String, id: Substring)? {
        switch kind {
        case .roleSession(let role): (role, userID.prefix { $0 != ":" })
        case .federatedUser(let arn, let id): (arn, id[...])
        default: nil
        }
    }

    /// For whom IAM has made one. An identity provider could give somebody the same.
    var lastingID: String? {
        switch kind {
        case .user, .roleSession: userID
        case .anonymous, .root, .federatedUser, .webIdentity, .service: nil
        }
    }

    /// `aws:PrincipalArn` is the role's, not the session's.
    var lastingARN: String? { if case .roleSession(let role) = kind { role } else { arn } }

    var isService: Bool {
        if case .service = kind { true } else { false }
    }

    /// The last part of the ARN, behind the path.
    var username: String? {
        guard kind == .user, let arn, let slash = arn.utf8.lastIndex(of: UInt8(ascii: "/")) else { return nil }
        return String(arn[arn.utf8.index(after: slash)...])
    }

    var type: String {
        switch kind {
        case .anonymous: "Anonymous"
        case .root: "Account"
        case .user: "User"
        case .roleSession: "AssumedRole"
        case .federatedUser, .webIdentity: "FederatedUser"
        case .service: "Service"
        }
    }
}
