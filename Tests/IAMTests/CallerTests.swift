import AccessPolicy
import IAM
import Testing

@Suite("An access key means its user, with all policies that concern it")
struct CallerTests {
    private func decide(_ caller: Caller, _ action: Action, key: String = "web/1") -> Bool {
        let request = Request(
            principal: caller.principal, action: action, resource: Request.arn(bucket: "logs", key: key),
            resourceAccount: World.account)
        return caller.policies.decide(request) { caller.value(of: $0) }.isAllowed
    }

    private func caller(_ world: World, _ id: String = "key") throws -> Caller {
        try #require(try world.directory.credentials(accessKeyID: id)).caller
    }

    @Test("Own, attached and groups' policies add up, and change with the records")
    func sources() throws {
        let world = World()
        world.texts = [
            "tag": World.allow("s3:GetObjectTagging"), "acl": World.allow("s3:GetObjectAcl"),
            "deny": World.policy("{'Effect':'Deny','Action':'s3:*','Resource':'arn:aws:s3:::logs/secret'}"),
            "home": World.allow("s3:DeleteObject", "arn:aws:s3:::logs/${aws:PrincipalTag/home}/*"),
        ]
        try world.run(
            """
            CreateUser UserName=alice Path=/staff/ Tags.member.1.Key=Home Tags.member.1.Value=web
            CreateAccessKey UserName=alice AccessKeyId=key SecretAccessKey=secretsecret
            """)
        let credentials = try #require(try world.directory.credentials(accessKeyID: "key"))
        #expect(credentials.sealedSecret == Array("key secretsecret".utf8))
        #expect(credentials.isActive && credentials.expiresAt == nil)
        #expect(credentials.caller.principal.arn == "arn:aws:iam::111122223333:user/staff/alice")
        #expect(credentials.caller.principal.userID.hasPrefix("AIDA"))
        #expect(credentials.caller.principal.userID.utf8.count == 21)
        #expect(credentials.caller.principal.canonicalID == "canon-1")
        #expect(credentials.caller.tags == [Tag(key: "Home", value: "web")])
        #expect(!decide(credentials.caller, .getObject))

        try world.run(
            """
            PutUserPolicy UserName=alice PolicyName=own PolicyDocument=$tag
            PutUserPolicy UserName=alice PolicyName=home PolicyDocument=$home
            CreateGroup GroupName=readers
            AttachGroupPolicy GroupName=readers PolicyArn=ready:readonly
            AddUserToGroup GroupName=readers UserName=alice
            CreatePolicy PolicyName=acl PolicyDocument=$acl
            AttachUserPolicy UserName=alice PolicyArn=own:policy/acl
            """)
        for action in [Action.getObject, .getObjectTagging, .getObjectAcl, .deleteObject] {
            #expect(decide(try caller(world), action), "\(action)")
        }
        #expect(!decide(try caller(world), .putObject))
        #expect(!decide(try caller(world), .deleteObject, key: "other/1"))

        try world.run("PutGroupPolicy GroupName=readers PolicyName=no PolicyDocument=$deny")
        #expect(!decide(try caller(world), .getObject, key: "secret"))
        try world.run("CreatePolicyVersion PolicyArn=own:policy/acl PolicyDocument=$tag SetAsDefault=true")
        #expect(!decide(try caller(world), .getObjectAcl))
        try world.run("PutUserPermissionsBoundary UserName=alice PermissionsBoundary=own:policy/acl")
        #expect(!decide(try caller(world), .getObject))
        #expect(decide(try caller(world), .getObjectTagging))
        try world.run("DeleteUserPermissionsBoundary UserName=alice\nRemoveUserFromGroup GroupName=readers UserName=alice")
        #expect(!decide(try caller(world), .getObject))
    }

    @Test("An access key has its state and its end")
    func states() throws {
        let world = World()
        try world.run(
            """
            CreateUser UserName=alice
            CreateAccessKey UserName=alice AccessKeyId=key ExpirationDate=2030-01-01T00:00:00Z
            UpdateAccessKey UserName=alice AccessKeyId=key Status=Inactive
            CreateAccessKey AccessKeyId=root
            """)
        let credentials = try #require(try world.directory.credentials(accessKeyID: "key"))
        #expect(!credentials.isActive && credentials.expiresAt == 1_893_456_000)
        #expect(try caller(world, "root").principal == World.root.principal)
        #expect(try world.directory.credentials(accessKeyID: "none") == nil)
        let withoutAccounts = IAMDirectory(world.records, cache: PolicyCache()) { _ in nil }
        #expect(try withoutAccounts.credentials(accessKeyID: "key") == nil)
        try world.run("UpdateAccessKey UserName=alice AccessKeyId=key Status=Active ExpirationDate=")
        #expect(try world.directory.credentials(accessKeyID: "key")?.expiresAt == nil)
        try world.run("DeleteAccessKey UserName=alice AccessKeyId=key")
        #expect(try world.directory.credentials(accessKeyID: "key") == nil)
    }

    @Test("A record that is cut or changed is an error, and grants nothing")
    func damage() throws {
        let world = World()
        world.texts["read"] = World.allow("s3:GetObject")
        try world.run(
            """
            CreateUser UserName=alice
            PutUserPolicy UserName=alice PolicyName=p PolicyDocument=$read
            CreateAccessKey UserName=alice AccessKeyId=key
            """)
        let whole = world.records
        for (name, value) in whole.values where !name.contains("/name/") {
            for count in 0..<value.count {
                world.records.values[name] = Array(value.prefix(count))
                #expect(throws: IAMError.self) { try world.directory.credentials(accessKeyID: "key") }
            }
            world.records.values[name] = value + [0]
            #expect(throws: IAMError.self) { try world.directory.credentials(accessKeyID: "key") }
            world.records = whole
        }
        for name in whole.values.keys where name.contains("/user/AIDA") { world.records.values[name] = nil }
        #expect(throws: IAMError.self) { try world.directory.credentials(accessKeyID: "key") }
    }

    @Test("The cache gives what the text says, also when it forgets")
    func cache() throws {
        let cache = PolicyCache(byteCountMax: 2500)
        let texts = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"].map { World.allow($0) }
        for round in 0..<30 {
            for (text, action) in zip(texts, [Action.getObject, .putObject, .deleteObject]) {
                let policy = try cache.policy(text, kind: .identity, name: "p\(round / 10)")
                #expect(policy.name == "p\(round / 10)")
                let user = Principal(kind: .user, account: World.account, userID: "u")
                let request = Request(principal: user, action: action, resource: "*", resourceAccount: World.account)
                #expect(Policies(identity: [policy]).decide(request) { _ in nil }.isAllowed)
            }
        }
        // Equal to Swift, and different objects.
        let accents = ["caf\u{E9}", "cafe\u{301}"]
        for name in accents {
            let policy = try cache.policy(World.allow("s3:GetObject", "arn:aws:s3:::b/\(name)"), kind: .identity, name: "p")
            for other in accents {
                let user = Principal(kind: .user, account: World.account, userID: "u")
                let request = Request(
                    principal: user, action: .getObject, resource: "arn:aws:s3:::b/\(other)", resourceAccount: World.account)
                let isSame = name.utf8.elementsEqual(other.utf8)
                #expect(Policies(identity: [policy]).decide(request) { _ in nil }.isAllowed == isSame)
            }
        }
        #expect(try cache.policy(texts[0], kind: .identity, name: "p") === cache.policy(texts[0], kind: .identity, name: "p"))
    }
}
