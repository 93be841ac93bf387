import AccessPolicy
import IAM
import Testing

@Suite("Sessions last as long as they may, and no longer than their role")
struct SessionTests {
    private func world(_ script: String = "", trust: String = World.trust("'AWS':'111122223333'")) throws -> World {
        let world = World()
        world.texts = [
            "trust": trust, "assume": World.allow("sts:*"), "read": World.allow("s3:GetObject"),
            "large": World.allow("s3:GetObject", "arn:aws:s3:::" + String(repeating: "x", count: 1500)),
        ]
        try world.run(
            """
            CreateUser UserName=alice
            PutUserPolicy UserName=alice PolicyName=p PolicyDocument=$assume
            CreateUser UserName=bob
            CreateRole RoleName=reader Path=/app/ AssumeRolePolicyDocument=$trust
            AttachRolePolicy RoleName=reader PolicyArn=ready:readwrite
            """)
        for name in ["alice", "bob"] { world.callers[name] = try world.signedIn(name) }
        try world.run(script)
        return world
    }

    private static let assume = "alice: AssumeRole RoleArn=own:role/app/reader RoleSessionName=web"

    private func may(_ world: World, _ action: Action) throws -> Bool {
        let caller = try world.directory.caller(try #require(world.sessions.last), now: world.now)
        let request = Request(
            principal: caller.principal, action: action, resource: "arn:aws:s3:::logs/1", resourceAccount: World.account)
        return caller.policies.decide(request) { caller.value(of: $0) }.isAllowed
    }

    @Test("A role's session")
    func role() throws {
        let world = try world("\(Self.assume) -> Credentials.SessionToken=token-1 Credentials.Expiration=1800003600")
        let session = try #require(world.sessions.first)
        #expect(session.accessKeyID.hasPrefix("ASIA") && session.secretAccessKey.utf8.count == 40)
        #expect(try Session.decode(session.encode()) == session)
        let caller = try world.directory.caller(session, now: world.now)
        #expect(caller.principal.arn == "arn:aws:sts::111122223333:assumed-role/reader/web")
        #expect(caller.principal.kind == .roleSession(role: "arn:aws:iam::111122223333:role/app/reader"))
        #expect(caller.value(of: ContextKey(.tokenIssueTime)) == .time(secondsSince1970: world.now))
        #expect(try may(world, .putObject))
        world.callers["session"] = caller
        try world.run(
            "session: GetCallerIdentity -> Arn=arn:aws:sts::111122223333:assumed-role/reader/web Account=111122223333")
        try world.run("session: GetUser -> ValidationError")
        try world.run("session: GetSessionToken -> AccessDenied")

        func refusal(_ now: Int) -> String? {
            do throws(IAMError) { _ = try world.directory.caller(session, now: now) } catch { return error.code }
            return nil
        }
        #expect(refusal(world.now + 3599) == nil)
        #expect(refusal(world.now + 3600) == "ExpiredToken")
        try world.run("DetachRolePolicy RoleName=reader PolicyArn=ready:readwrite")
        #expect(try !may(world, .putObject))
        try world.run("DeleteRole RoleName=reader\nCreateRole RoleName=reader Path=/app/ AssumeRolePolicyDocument=$trust")
        #expect(refusal(world.now) == "InvalidClientTokenId")
    }

    @Test("A user's session may do what the user may, but nothing in IAM")
    func user() throws {
        let world = try world("alice: GetSessionToken DurationSeconds=900 -> Credentials.Expiration=1800000900")
        let session = try #require(world.sessions.last)
        world.callers["session"] = try world.directory.caller(session, now: world.now)
        try world.run(
            """
            AttachUserPolicy UserName=alice PolicyArn=ready:admin
            session: GetCallerIdentity -> Arn=own:user/alice
            session: CreateAccessKey -> InvalidClientTokenId
            session: GetSessionToken -> AccessDenied
            session: AssumeRole RoleArn=own:role/app/reader RoleSessionName=web
            GetSessionToken DurationSeconds=129600 -> Credentials.Expiration=1800003600
            """)
        #expect(try world.directory.caller(try #require(world.sessions.last), now: world.now).principal == World.root.principal)
        world.records.values = world.records.values.filter { !$0.key.contains("/user/AIDA") }
        #expect(throws: IAMError.self) { try world.directory.caller(session, now: world.now) }
    }

    @Test("A session ends with the key that it comes from, also at one remove")
    func expiry() throws {
        let world = try world("CreateAccessKey UserName=alice AccessKeyId=key ExpirationDate=2027-01-15T08:20:00Z")
        let end = "Credentials.Expiration=1800001200"
        world.callers["alice"] = try #require(try world.directory.credentials(accessKeyID: "key")).caller
        try world.run("alice: GetSessionToken -> \(end)\n\(Self.assume) -> \(end)")
        world.callers["alice"] = try world.directory.caller(try #require(world.sessions.first), now: world.now)
        try world.run("\(Self.assume) -> \(end)")
    }

    @Test("Who is denied everything begins no session")
    func ban() throws {
        let world = try world()
        world.texts["ban"] = World.policy("{'Effect':'Deny','Action':'*','Resource':'*'}")
        try world.run("PutUserPolicy UserName=alice PolicyName=ban PolicyDocument=$ban")
        world.callers["alice"] = nil
        try world.run("alice: GetSessionToken -> AccessDenied\n\(Self.assume) -> AccessDenied")
    }

    @Test(
        "Only a denial of everything disables a user's key or the role sessions that it began",
        arguments: [
            ("'Action':'*','Resource':'*'", true, true), ("'Action':'s3:*','Resource':'*'", false, false),
            ("'Action':'*','Resource':'arn:aws:s3:::logs'", false, false), ("'NotAction':'sts:*','Resource':'*'", false, false),
            ("'Action':'*','Resource':'*','Condition':{'Bool':{'aws:SecureTransport':'false'}}", false, false),
            (
                "'Action':'*','Resource':'*','Condition':{'DateLessThan':{'aws:TokenIssueTime':'2027-01-15T08:00:01Z'}}", false,
                true
            ),
            (
                "'Action':'*','Resource':'*','Condition':{'DateLessThan':{'aws:TokenIssueTime':'2027-01-15T08:00:00Z'}}", false,
                false
            ),
        ])
    func disabling(statement: String, endsKey: Bool, endsSession: Bool) throws {
        let world = try world(Self.assume)
        world.texts["ban"] = World.policy("{'Effect':'Deny',\(statement)}")
        try world.run("PutUserPolicy UserName=alice PolicyName=ban PolicyDocument=$ban")
        let key = try world.signedIn("alice")
        let session = try world.directory.caller(try #require(world.sessions.last), now: world.now)
        #expect(key.isDisabled == endsKey)
        #expect(session.isDisabled == endsSession)
        #expect(session.lastingRecordKey == "\(World.account)/user/\(key.principal.userID)")
    }

    @Test(
        "Who may assume a role",
        arguments: [
            (
                World.trust("'AWS':'111122223333'"),
                [
                    ("alice", "", nil), ("bob", "", "AccessDenied"), ("other", "", "AccessDenied"),
                    ("alice", "DurationSeconds=3601", "ValidationError"), ("alice", "DurationSeconds=899", "ValidationError"),
                    ("alice", "Tags.member.1.Key=k", "AccessDenied"), ("alice", "Policy=$trust", "MalformedPolicyDocument"),
                    ("alice", "PolicyArns.member.1.arn=ready:none", "ValidationError"),
                ]
            ),
            (World.trust("'AWS':'arn:aws:iam::111122223333:user/bob'"), [("alice", "", "AccessDenied"), ("bob", "", nil)]),
            (
                World.trust("'AWS':'111122223333'", condition: "{'StringEquals':{'sts:ExternalId':'x1'}}"),
                [
                    ("alice", "", "AccessDenied"), ("alice", "ExternalId=x2", "AccessDenied"), ("alice", "ExternalId=x1", nil),
                ]
            ),
            (World.trust("'AWS':'111122223333'", "sts:*"), [("alice", "Tags.member.1.Key=k", nil)]),
        ])
    func trust(trust: String, attempts: [(caller: String, more: String, code: String?)]) throws {
        let world = try world(trust: trust)
        for (caller, more, code) in attempts {
            try world.run(
                "\(caller): AssumeRole RoleArn=own:role/app/reader RoleSessionName=web \(more) \(code.map { "-> \($0)" } ?? "")"
            )
        }
        try world.run("AssumeRole RoleArn=own:role/app/reader RoleSessionName=web -> AccessDenied")
        try world.run("alice: AssumeRole RoleArn=own:role/none RoleSessionName=web -> AccessDenied")
    }

    @Test("Trust in a user or a role is not for whoever gets the name later")
    func successors() throws {
        let world = try world(
            """
            CreateRole RoleName=first AssumeRolePolicyDocument=$trust
            AttachRolePolicy RoleName=first PolicyArn=ready:admin
            """)
        world.texts["bob"] = World.trust("'AWS':'arn:aws:iam::111122223333:user/bob'")
        world.texts["first"] = World.trust("'AWS':'arn:aws:iam::111122223333:role/first'")
        world.texts["session"] = World.trust("'AWS':'arn:aws:sts::111122223333:assumed-role/first/web'")
        func assume(_ caller: String, _ role: String, _ expected: String = "") throws {
            try world.run("\(caller): AssumeRole RoleArn=own:role/\(role) RoleSessionName=web \(expected)")
        }
        func signInFirst() throws {
            try assume("alice", "first")
            world.callers["first"] = try world.directory.caller(try #require(world.sessions.last), now: world.now)
        }
        try signInFirst()
        try world.run("UpdateAssumeRolePolicy RoleName=reader PolicyDocument=$bob")
        try assume("bob", "app/reader")
        for trust in ["first", "session"] {
            try world.run("UpdateAssumeRolePolicy RoleName=reader PolicyDocument=$\(trust)")
            try assume("first", "app/reader")
        }

        try world.run("DetachRolePolicy RoleName=first PolicyArn=ready:admin\nDeleteRole RoleName=first")
        try world.run("CreateRole RoleName=first AssumeRolePolicyDocument=$trust")
        try world.run("AttachRolePolicy RoleName=first PolicyArn=ready:admin")
        try signInFirst()
        try assume("first", "app/reader", "-> AccessDenied")
        try world.run("UpdateAssumeRolePolicy RoleName=reader PolicyDocument=$first")
        try assume("first", "app/reader")
    }

    @Test("A session that comes from another one lasts an hour at most")
    func chain() throws {
        let world = try world(
            """
            UpdateRole RoleName=reader MaxSessionDuration=7200
            AttachRolePolicy RoleName=reader PolicyArn=ready:admin
            \(Self.assume) DurationSeconds=7200 -> Credentials.Expiration=1800007200
            """)
        world.callers["reader"] = try world.directory.caller(try #require(world.sessions.last), now: world.now)
        let again = "reader: AssumeRole RoleArn=own:role/app/reader RoleSessionName=web"
        try world.run("\(again) DurationSeconds=3601 -> ValidationError\n\(again) DurationSeconds=3600")
    }

    @Test("Policies of a session limit it, and it ends with them")
    func sessionPolicies() throws {
        let world = try world("\(Self.assume) Policy=$read")
        #expect(try may(world, .getObject) && !may(world, .putObject))
        try world.run("CreatePolicy PolicyName=p PolicyDocument=$read\n\(Self.assume) PolicyArns.member.1.arn=own:policy/p")
        #expect(try may(world, .getObject) && !may(world, .putObject))
        try world.run("DeletePolicy PolicyArn=own:policy/p")
        #expect(throws: IAMError.self) { try may(world, .getObject) }
    }

    @Test("A token has a bound")
    func size() throws {
        let world = try world(trust: World.trust("'AWS':'111122223333'", "sts:*"))
        func tags(_ count: Int) -> String {
            let value = String(repeating: "v", count: 250)
            return (1...count).map { "Tags.member.\($0).Key=k\($0) Tags.member.\($0).Value=\(value)" }.joined(separator: " ")
        }
        try world.run("\(Self.assume) Policy=$large \(tags(15))")
        #expect(try #require(world.sessions.last).encode().count <= Session.byteCountMax)
        try world.run("\(Self.assume) Policy=$large \(tags(20)) -> PackedPolicyTooLarge")
    }

    @Test("A session that is cut or changed is refused")
    func damage() throws {
        let bytes = try #require(try world("\(Self.assume) Policy=$read").sessions.last).encode()
        for count in bytes.indices {
            let error = #expect(throws: IAMError.self) { try Session.decode(Array(bytes.prefix(count))) }
            #expect(error?.code == "InvalidClientTokenId")
        }
        #expect(throws: IAMError.self) { try Session.decode(bytes + [0]) }
        #expect(throws: IAMError.self) { try Session.decode([2] + bytes.dropFirst()) }
        #expect(throws: IAMError.self) { try Session.decode([1] + [UInt8](repeating: 0xFF, count: 40)) }
    }

    @Test("An identity provider's word, and the trust policy's conditions on it")
    func webIdentity() throws {
        let provider = "arn:aws:iam::111122223333:oidc-provider/login.example.com/staff"
        let world = try world(
            trust: World.trust(
                "'Federated':'\(provider)'", "sts:AssumeRoleWithWebIdentity",
                condition: "{'StringEquals':{'login.example.com/staff:aud':'s3'},"
                    + "'ForAnyValue:StringEquals':{'login.example.com/staff:groups':'ops'}}"))
        world.callers["anonymous"] = .anonymous
        let call = "anonymous: AssumeRoleWithWebIdentity RoleArn=own:role/app/reader RoleSessionName=web"
        try world.run("\(call) -> InvalidIdentityToken")
        func identity(_ provider: String, _ audience: String, _ groups: [String]) -> WebIdentity {
            WebIdentity(provider: provider, subject: "u1", audience: audience, claims: ["groups": groups, "aud": ["s3"]])
        }
        for (identity, expected) in [
            (identity("login.example.com/staff", "s3", ["dev", "ops"]), "SubjectFromWebIdentityToken=u1 Audience=s3"),
            (identity("login.example.com/staff", "s3", ["dev"]), "AccessDenied"),
            (identity("login.example.com/staff", "s4", ["ops"]), "AccessDenied"),
            (identity("login.example.com", "s3", ["ops"]), "AccessDenied"),
        ] {
            world.webIdentity = identity
            try world.run("\(call) -> \(expected)")
        }
        try world.run("\(Self.assume) -> AccessDenied")
    }
}
