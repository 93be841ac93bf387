import TextFormats

/// The element `Principal` or `NotPrincipal`.
struct PrincipalList: Sendable {
    private enum Entry: Equatable {
        case everyone
        case account(String)
        /// Of a user, a role or a session: by its ARN, or as `Principal.lastingID` has it.
        case arn(String), id(String)
        case canonicalUser(String)
        case federated(String)
        case service(String)
    }

    private var entries: [Entry]

    init(_ value: JSONValue) throws(MalformedPolicy) {
        if case .text("*") = value {
            entries = [.everyone]
            return
        }
        guard case .object(let members) = value, !members.isEmpty else { throw MalformedPolicy("Invalid principal in policy") }
        entries = []
        for (kind, value) in members {
            for text in try value.texts() { entries.append(try Self.entry(kind, text)) }
        }
    }

    private static func entry(_ kind: String, _ text: String) throws(MalformedPolicy) -> Entry {
        let isName = !text.isEmpty && !text.utf8.contains { $0 == UInt8(ascii: "*") || $0 == UInt8(ascii: "?") }
        switch kind {
        case "AWS" where text == "*": return .everyone
        case "AWS" where isAccount(text[...]): return .account(text)
        case "AWS" where isName:
            let parts = text.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
            guard parts.count == 6, parts[0] == "arn", parts[1] == "aws", parts[3].isEmpty, isAccount(parts[4]) else { break }
            if parts[2] == "iam", parts[5] == "root" { return .account(String(parts[4])) }
            let path = parts[5].split(separator: "/", omittingEmptySubsequences: false)
            switch (parts[2], path[0]) {
            case ("iam", "user"), ("iam", "role"): if path.count >= 2, path.last != "" { return .arn(text) }
            case ("sts", "assumed-role"): if path.count == 3, path[1] != "", path[2] != "" { return .arn(text) }
            default: break
            }
        case "CanonicalUser" where isName: return .canonicalUser(text)
        case "Federated" where isName: return .federated(text)
        case "Service" where isName: return .service(text)
        default: break
        }
        throw MalformedPolicy("Invalid principal in policy: \"\(kind)\":\"\(text)\"")
    }

    /// The issuers of the OpenID providers among them, as the keys of their claims begin.
    var issuers: [String] {
        entries.compactMap { entry in
            guard case .federated(let name) = entry else { return nil }
            let path = name.split(separator: "/", maxSplits: 1)
            return name.hasPrefix("arn:") && path.count == 2 ? String(path[1]) : name
        }
    }

    private static func isAccount(_ text: Substring) -> Bool { text.utf8.count == 12 && text.utf8.allSatisfy { $0.isDigit } }
}

/// How closely a resource's policy names who asks. That decides which other policies still limit the request.
enum Grant: Int, Comparable, Sendable {
    /// The account, which shares it out by its own policies.
    case account
    /// The role behind a session. Boundary and session policies limit it.
    case entity
    /// The user or session itself, or everybody. Nothing but a `Deny` limits it.
    case direct

    static func < (first: Grant, second: Grant) -> Bool { first.rawValue < second.rawValue }
}

extension PrincipalList {
    func grant(to principal: Principal) -> Grant? {
        var grant: Grant?
        for entry in entries {
            switch entry {
            case .everyone: return .direct
            case .account(let account):
                // A root user is the account itself.
                if account == principal.account { grant = max(grant ?? .account, principal.kind == .root ? .direct : .account) }
            case .canonicalUser(let id):
                if id == principal.canonicalID { grant = max(grant ?? .account, principal.kind == .root ? .direct : .account) }
            case .arn(let arn):
                if arn == principal.arn { return .direct }
                if arn == principal.role?.arn { grant = .entity }
            case .id(let id):
                if id == principal.lastingID { return .direct }
                if let role = principal.role, id == role.id { grant = .entity }
            case .federated(let provider): if principal.kind == .webIdentity(provider: provider) { return .direct }
            case .service(let name): if principal.kind == .service(name) { return .direct }
            }
        }
        return grant
    }

    /// For `NotPrincipal`: whether all that a principal is, is listed. AWS may look at the account first, then at the role,
    /// then at the session, and deny what is not there; so its guide lists all of them.
    func listsAll(of principal: Principal) -> Bool {
        if entries.contains(.everyone) { return true }
        switch principal.kind {
        case .anonymous: return false
        case .webIdentity(let provider): return entries.contains(.federated(provider))
        case .service(let name): return entries.contains(.service(name))
        case .root, .user, .roleSession, .federatedUser: break
        }
        let isAccountListed = entries.contains { entry in
            switch entry {
            case .account(let account): account == principal.account
            case .canonicalUser(let id): id == principal.canonicalID
            default: false
            }
        }
        guard isAccountListed else { return false }
        if let role = principal.role, !entries.contains(.arn(role.arn)), !entries.contains(.id(String(role.id))) {
            return false
        }
        return principal.kind == .root || principal.lastingID.map { entries.contains(.id($0)) } ?? false
            || principal.arn.map { entries.contains(.arn($0)) } ?? false
    }

    var accountsAndARNs: [String] {
        entries.compactMap { entry in
            switch entry {
            case .account(let name), .arn(let name): name
            case .everyone, .id, .canonicalUser, .federated, .service: nil
            }
        }
    }

    var canonicalUsers: [String] {
        entries.compactMap { if case .canonicalUser(let id) = $0 { id } else { nil } }
    }

    /// - Parameter ids: of users and roles by their ARNs, and of roles by those of their sessions.
    mutating func replaceARNs(by ids: [String: String]) {
        entries = entries.map { entry in
            guard case .arn(let arn) = entry, let id = ids[arn] else { return entry }
            guard arn.utf8.starts(with: "arn:aws:sts:".utf8) else { return .id(id) }
            return .id("\(id):\(arn.split(separator: "/").last ?? "")")
        }
    }

    /// Nobody whom the policy's author could not name: an identity provider may vouch for anybody.
    var isFixed: Bool {
        entries.allSatisfy { entry in
            switch entry {
            case .everyone, .federated: false
            case .account, .arn, .id, .canonicalUser, .service: true
            }
        }
    }
}
