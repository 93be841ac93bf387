import AccessPolicy
import IAM
import Testing

@Suite("Policies decide who may call IAM")
struct AuthorizationTests {
    private func world(_ script: String, _ policy: String) throws -> World {
        let world = World()
        world.texts = ["policy": policy, "read": World.allow("s3:GetObject"), "trust": World.trust("'AWS':'111122223333'")]
        try world.run(
            "CreateUser UserName=alice Path=/staff/\nPutUserPolicy UserName=alice PolicyName=p PolicyDocument=$policy")
        world.callers["alice"] = try world.signedIn("alice")
        try world.run(script)
        return world
    }

    @Test("A user without policies may do nothing but ask who it is")
    func nothing() throws {
        let world = World()
        try world.run("CreateUser UserName=alice")
        let alice = try world.signedIn("alice")
        var count = 0
        for action in Action.allCases where action.service != .s3 {
            let name = String(action.name.drop { $0 != ":" }.dropFirst())
            guard IAMRequest.service(of: name) != nil else { continue }
            count += 1
            let parameters = [
                ("UserName", "alice"), ("GroupName", "g"), ("RoleName", "r"), ("PolicyName", "p"),
                ("PolicyArn", "arn:aws:iam::aws:policy/readonly"), ("AccessKeyId", "AKIA"),
                ("PolicySourceArn", "arn:aws:iam::111122223333:user/alice"),
                ("RoleArn", "arn:aws:iam::111122223333:role/r"), ("RoleSessionName", "session"), ("Name", "guest"),
            ]
            do throws(IAMError) {
                _ = try world.perform(name, parameters.map { (name: $0.0, value: $0.1) }, as: alice)
                #expect(["GetCallerIdentity", "GetSessionToken"].contains(name), "\(name)")
            } catch {
                #expect(
                    error.code == (name == "AssumeRoleWithWebIdentity" ? "InvalidIdentityToken" : "AccessDenied"), "\(name)")
            }
        }
        #expect(count > 90)
    }

    @Test("A refusal has AWS's words and names no policy")
    func words() throws {
        let world = try world("CreateUser UserName=Bob Path=/secret/", World.allow("iam:ListUsers"))
        let alice = try #require(world.callers["alice"])
        // Nor does it tell who is there.
        for name in ["bOB", "nobody"] {
            let error = #expect(throws: IAMError.self) { try world.perform("DeleteUser", [("UserName", name)], as: alice) }
            #expect(error?.status == 403)
            #expect(
                error?.message
                    == "User: arn:aws:iam::111122223333:user/staff/alice is not authorized to perform: iam:DeleteUser on "
                    + "resource: user \(name) because no identity-based policy allows iam:DeleteUser")
        }
        try world.run("alice: ListUsers -> Users.count=2")
        try world.run("alice: ListGroups -> AccessDenied")
    }

    private static func allow(_ action: String, if condition: String) -> String {
        "{'Effect':'Allow','Action':'\(action)','Resource':'*','Condition':{\(condition)}}"
    }

    private static let own = World.allow("iam:*AccessKey*", "arn:aws:iam::*:user/staff/${aws:username}")
    private static let bounded = World.policy(
        allow("iam:*User*", if: "'StringEquals':{'iam:PermissionsBoundary':'arn:aws:iam::aws:policy/readonly'}"))
    private static let attaching = World.policy(
        allow("iam:*", if: "'ArnEquals':{'iam:PolicyARN':'arn:aws:iam::aws:policy/readonly'}"))
    private static let tagged = World.policy(
        allow("iam:*", if: "'StringEquals':{'aws:RequestTag/team':'blue'}") + ","
            + allow("iam:DeleteUser", if: "'StringEquals':{'iam:ResourceTag/team':'blue'}"))
    private static let tagKeys = World.policy(allow("iam:*", if: "'ForAnyValue:StringEquals':{'aws:TagKeys':'team'}"))
    private static let allButDelete = World.policy(
        "{'Effect':'Allow','Action':'*','Resource':'*'},{'Effect':'Deny','Action':'iam:Delete*','Resource':'*'}")

    @Test(
        "Resources and conditions",
        arguments: [
            (
                own,
                """
                CreateUser UserName=bob Path=/staff/
                alice: CreateAccessKey AccessKeyId=mine -> AccessKey.UserName=alice
                alice: CreateAccessKey UserName=alice AccessKeyId=mine2 -> AccessKey.UserName=alice
                alice: CreateAccessKey UserName=bob -> AccessDenied
                CreateAccessKey UserName=bob AccessKeyId=his
                alice: UpdateAccessKey AccessKeyId=his Status=Inactive -> NoSuchEntity
                alice: ListAccessKeys UserName=none -> AccessDenied
                alice: GetUser -> AccessDenied
                """
            ),
            (
                bounded,
                """
                alice: CreateUser UserName=bob -> AccessDenied
                alice: CreateUser UserName=bob PermissionsBoundary=ready:readwrite -> AccessDenied
                alice: CreateUser UserName=bob PermissionsBoundary=ready:readonly -> User.UserName=bob
                alice: AttachUserPolicy UserName=bob PolicyArn=ready:admin
                alice: AttachUserPolicy UserName=alice PolicyArn=ready:admin -> AccessDenied
                alice: AttachUserPolicy UserName=alice PolicyArn=ready:admin PermissionsBoundary=ready:readonly -> AccessDenied
                """
            ),
            (
                attaching,
                """
                CreateUser UserName=bob
                alice: AttachUserPolicy UserName=bob PolicyArn=ready:READONLY
                alice: AttachUserPolicy UserName=bob PolicyArn=ready:admin -> AccessDenied
                alice: PutUserPolicy UserName=bob PolicyName=p PolicyDocument=$read PolicyArn=ready:readonly -> AccessDenied
                """
            ),
            (
                tagged,
                """
                alice: CreateUser UserName=bob -> AccessDenied
                alice: CreateUser UserName=bob Tags.member.1.Key=team Tags.member.1.Value=red -> AccessDenied
                alice: CreateUser UserName=bob Tags.member.1.Key=team Tags.member.1.Value=blue
                alice: AttachUserPolicy UserName=bob PolicyArn=ready:admin Tags.member.1.Key=team Tags.member.1.Value=blue \
                    -> AccessDenied
                alice: UntagUser UserName=bob TagKeys.member.1=k Tags.member.1.Key=team Tags.member.1.Value=blue -> AccessDenied
                CreateUser UserName=carol
                alice: DeleteUser UserName=carol -> AccessDenied
                alice: DeleteUser UserName=bob
                """
            ),
            (
                tagKeys,
                """
                alice: TagUser UserName=alice Tags.member.1.Key=team
                alice: TagUser UserName=alice Tags.member.1.Key=role TagKeys.member.1=team -> AccessDenied
                alice: UntagUser UserName=alice TagKeys.member.1=role Tags.member.1.Key=team -> AccessDenied
                alice: UntagUser UserName=alice TagKeys.member.1=team
                """
            ),
            (
                allButDelete,
                """
                CreateUser UserName=bob
                alice: DeleteUser UserName=bob -> AccessDenied
                alice: DeleteUser UserName=none -> AccessDenied
                alice: UpdateUser UserName=bob NewUserName=rob
                other: CreateUser UserName=theirs
                alice: GetUser UserName=theirs -> NoSuchEntity
                """
            ),
        ])
    func conditions(policy: String, script: String) throws { _ = try world(script, policy) }

    @Test("To rename a user takes the permission on both names")
    func rename() throws {
        _ = try world(
            """
            CreateUser UserName=bob Path=/staff/
            alice: UpdateUser UserName=bob NewPath=/boss/ -> AccessDenied
            alice: UpdateUser UserName=bob NewPath=/staff/new/
            """, World.allow("iam:UpdateUser", "arn:aws:iam::111122223333:user/staff/*"))
    }

    @Test("Nobody needs a signature to be refused")
    func anonymous() {
        let error = #expect(throws: IAMError.self) { try World().perform("ListUsers", [], as: .anonymous) }
        #expect(error?.code == "MissingAuthenticationToken")
    }
}
