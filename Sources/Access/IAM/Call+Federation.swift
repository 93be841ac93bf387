import AccessPolicy

/// Federated users: sessions that a user hands out to others, with a part of that user's rights and without a role.
extension Call {
    func getFederationToken() throws(IAMError) -> IAMOutcome {
        guard caller.sessionIssuedAt == nil else {
            throw .accessDenied("Cannot call GetFederationToken with session credentials")
        }
        var session = Session()
        session.account = account
        session.subject = .federatedUser
        session.subjectID = caller.principal.userID
        session.name = try parameters.required("Name")
        session.tags = try parameters.tags()
        let federated = caller.principal.federating(session.name)
        let arn = federated.arn ?? ""
        try authorize(arn)
        if !session.tags.isEmpty {
            try Call(directory: directory, request: request, action: .tagSession, parameters: parameters).authorize(arn)
        }
        try limit(&session)
        let (credentials, percent) = try begin(session, seconds: try userSessionSeconds())
        let user: IAMValue = ["FederatedUserId": .text(federated.userID), "Arn": .text(arn)]
        return IAMOutcome(["Credentials": credentials, "FederatedUser": user, "PackedPolicySize": .number(percent)])
    }
}

extension IAMDirectory {
    /// The federated user of a session, before the session's own policies and tags are added.
    /// - Parameter issuer: the user or root user who asked for the session.
    func federatedUser(of session: Session, issuer: Caller) throws(IAMError) -> Caller {
        var caller = issuer
        caller.principal = issuer.principal.federating(session.name)
        if issuer.principal.kind == .root {
            caller.policies.identity = [try compiled(Self.policy(allowing: "*"), name: "of the root user")]
        }
        // Other sessions without a policy are unlimited. This kind may do nothing.
        if session.policy == nil, session.policyARNs.isEmpty {
            caller.policies.session = [try compiled(Self.policy(allowing: "sts:GetCallerIdentity"), name: "of the session")]
        }
        return caller
    }

    private static func policy(allowing action: String) -> String {
        #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"\#(action)","Resource":"*"}}"#
    }
}

extension Principal {
    /// The federated user of this name whose session this user or root user has asked for.
    fileprivate func federating(_ name: String) -> Principal {
        let account = self.account ?? ""
        return Principal(
            kind: .federatedUser(issuerARN: arn ?? "", issuerID: userID), account: account,
            arn: "arn:aws:sts::\(account):federated-user/\(name)", userID: "\(account):\(name)", canonicalID: canonicalID)
    }
}
