/// A key of a condition or a variable: one that the caller is asked for, or one that the request itself answers.
enum ConditionKey: Hashable, Sendable {
    case asked(ContextKey)
    case known(KnownKey)
    /// One of `absentNames` or `absentListNames`.
    case absent(isList: Bool)
}

enum KnownKey: String, CaseIterable, Sendable {
    case principalAccount = "aws:PrincipalAccount"
    case principalARN = "aws:PrincipalArn"
    case principalType = "aws:PrincipalType"
    case userID = "aws:userid"
    case username = "aws:username"
    case resourceAccount = "aws:ResourceAccount"
    case s3ResourceAccount = "s3:ResourceAccount"

    // No service calls for somebody else here.
    case principalIsAWSService = "aws:PrincipalIsAWSService"
    case viaAWSService = "aws:ViaAWSService"

    // AWS leaves these out of a request that comes through no virtual network, service, organization or access point. All of
    // ours are such, so conditions on them have their meaning.
    case dataAccessPointAccount = "s3:DataAccessPointAccount"
    case dataAccessPointARN = "s3:DataAccessPointArn"
    case principalOrganization = "aws:PrincipalOrgID"
    case sourceAccount = "aws:SourceAccount"
    case sourceARN = "aws:SourceArn"
    case sourceOwner = "aws:SourceOwner"
    case sourceVPC = "aws:SourceVpc"
    case sourceVPCEndpoint = "aws:SourceVpce"
}

extension KnownKey {
    /// One of those by which S3 tells a policy for somebody from a public one.
    var namesRequester: Bool {
        switch self {
        case .principalAccount, .principalARN, .userID, .dataAccessPointAccount, .dataAccessPointARN, .principalOrganization,
            .sourceAccount, .sourceARN, .sourceOwner, .sourceVPC, .sourceVPCEndpoint:
            true
        case .principalType, .username, .resourceAccount, .s3ResourceAccount, .principalIsAWSService, .viaAWSService:
            false
        }
    }
}

extension ConditionKey {
    /// More keys that AWS leaves out of a request which involves no virtual network, organization, other service, access point, access
    /// grant or second factor. No request here does, so a policy that was written for AWS means the same.
    private static let absentNames = [
        "aws:AssumedRoot", "aws:CalledViaFirst", "aws:CalledViaLast", "aws:ChatbotSourceArn",
        "aws:Ec2InstanceSourcePrivateIPv4",
        "aws:Ec2InstanceSourceVpc", "aws:MultiFactorAuthAge", "aws:PrincipalServiceName", "aws:ResourceOrgID",
        "aws:SourceOrgID",
        "aws:SourceVpcArn", "aws:VpcSourceIp", "aws:VpceAccount", "aws:VpceOrgID", "s3:AccessGrantsInstanceArn",
        "s3:AccessPointNetworkOrigin",
    ]
    private static let absentListNames = [
        "aws:CalledVia", "aws:PrincipalOrgPaths", "aws:PrincipalServiceNamesList", "aws:ResourceOrgPaths", "aws:SourceOrgPaths",
        "aws:VpceOrgPaths",
    ]

    private static let named: [String: ConditionKey] = {
        var keys: [String: ConditionKey] = [:]
        for name in ContextKey.Name.allCases where name != .claim {
            keys[name.rawValue.lowercased()] = .asked(ContextKey(name))
        }
        for key in KnownKey.allCases { keys[key.rawValue.lowercased()] = .known(key) }
        for name in absentNames { keys[name.lowercased()] = .absent(isList: false) }
        for name in absentListNames { keys[name.lowercased()] = .absent(isList: true) }
        return keys
    }()

    /// Keys are the same in any case.
    /// - Parameter kind: of the policy that has the key.
    /// - Returns: nil: there is no such key here.
    /// - Throws: if no request has an answer to it here. A denial that depends on it would not be seen to fail.
    init?(_ text: Substring, in kind: Policy.Kind) throws(MalformedPolicy) {
        let name = Substring(text.utf8.prefix { $0 != UInt8(ascii: "/") })
        let tag = name.endIndex < text.endIndex ? String(text[name.endIndex...].dropFirst()) : nil
        let key: ConditionKey
        switch Self.named[name.lowercased()] {
        case .asked(let found)?:
            guard found.name.hasTag == (tag != nil), tag != "" else { return nil }
            key = .asked(ContextKey(found.name, tag: tag))
        case let found?:
            guard tag == nil else { return nil }
            key = found
        case nil:
            // An identity provider is a host, perhaps with a port and a path, or `saml`.
            guard let colon = text.firstIndex(of: ":"), text[colon...].utf8.count > 1 else { return nil }
            let (claim, host) = (ContextKey(.claim, tag: String(text)), text[..<colon].lowercased())
            // A host without a dot looks like the prefix of a service, or like those that MinIO has for claims.
            let mayBeHost =
                !["", "aws", "s3", "iam", "sts", "jwt", "ldap"].contains(host)
                && (kind == .roleTrust || claim.isClaimOfSessions)
            guard host.contains(".") || host == "saml" || mayBeHost else { return nil }
            key = .asked(claim)
        }
        if case .asked(let asked) = key, !asked.name.isAnswered(in: kind) {
            throw MalformedPolicy("The condition key \(text) is not supported")
        }
        self = key
    }

    /// Has many values in one request.
    var isList: Bool {
        [.asked(ContextKey(.tagKeys)), .asked(ContextKey(.requestObjectTagKeys)), .absent(isList: true)].contains(self)
    }
}

extension Request {
    func value(of key: KnownKey) -> ContextValue? {
        switch key {
        case .principalAccount: principal.account.map { .text($0) }
        case .principalARN: principal.lastingARN.map { .text($0) }
        case .principalType: .text(principal.type)
        case .userID: .text(principal.userID)
        case .username: principal.username.map { .text($0) }
        case .resourceAccount, .s3ResourceAccount: .text(resourceAccount)
        case .viaAWSService: .flag(false)
        case .principalIsAWSService: .flag(principal.isService)
        case .dataAccessPointAccount, .dataAccessPointARN, .principalOrganization, .sourceAccount, .sourceARN, .sourceOwner,
            .sourceVPC, .sourceVPCEndpoint:
            nil
        }
    }
}
