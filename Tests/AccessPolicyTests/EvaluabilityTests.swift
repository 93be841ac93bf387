import AccessPolicy
import Testing

@Suite("A policy that is put must have conditions that are evaluated")
struct EvaluabilityTests {
    /// Every one of them loads, as a stored policy must.
    private func problem(_ kind: Policy.Kind, _ statement: String) throws -> String? {
        let policy = try Fixtures.policy(kind, statement)
        do throws(MalformedPolicy) { try policy.checkIsEvaluated() } catch { return error.description }
        return nil
    }

    @Test(
        "Some action of the statement must have the key",
        arguments: [
            ("s3:GetObject", "s3:prefix", false), ("s3:ListBucket", "s3:prefix", true), ("s3:*", "s3:prefix", true),
            ("s3:GetObject", "s3:VersionId", false), ("s3:GetObjectVersion", "s3:VersionId", true),
            ("s3:DeleteObject", "s3:x-amz-acl", false), ("s3:CreateBucket", "s3:x-amz-acl", true),
            ("s3:GetObject", "s3:RequestObjectTag/a", false), ("s3:PutObject", "s3:RequestObjectTag/a", true),
            ("s3:*", "aws:ResourceTag/a", false), ("iam:*", "aws:ResourceTag/a", true), ("iam:*", "s3:authType", false),
            ("s3:*", "sts:ExternalId", false), ("ec2:*", "aws:ResourceTag/a", true), ("s3:*", "aws:SourceIp", true),
            ("s3:*", "id.example.com:sub", true), ("s3:*", "keycloak:8443/realms/a:aud", true),
            ("s3:*", "id.example.com:groups", false),
            ("s3:PutObject", "s3:ExistingObjectTag/a", false), ("s3:GetObject", "s3:ExistingObjectTag/a", true),
            ("s3:GetObject", "s3:if-match", false), ("s3:DeleteObject", "s3:if-match", true),
            ("s3:DeleteObject", "s3:if-none-match", false), ("s3:GetObject", "s3:TlsVersion", true),
            ("s3:PutObject", "s3:LocationConstraint", false), ("s3:CreateBucket", "s3:LocationConstraint", true),
            ("s3:CreateBucket", "aws:RequestTag/a", true), ("s3:PutBucketTagging", "aws:RequestTag/a", false),
            ("iam:*", "aws:RequestedRegion", true), ("s3:*", "aws:VpcSourceIp", true),
        ])
    func keys(action: String, key: String, isEvaluated: Bool) throws {
        let start = "{'Effect':'Deny','Action':'\(action)',"
        for rest in [
            "'Resource':'*','Condition':{'StringEquals':{'\(key)':'a'}}}", "'Resource':'arn:aws:s3:::logs/${\(key)}'}",
            "'Resource':'*','Condition':{'StringEquals':{'aws:username':'${\(key)}'}}}",
        ] {
            let found = try problem(.identity, start + rest)
            #expect(isEvaluated ? found == nil : found?.contains(key) == true, "\(rest): \(found ?? "accepted")")
        }
    }

    @Test("An identity policy asks for claims of the providers that are configured")
    func issuers() throws {
        let policy = try Fixtures.policy(
            .identity, "{'Effect':'Deny','Action':'*','Resource':'arn:aws:s3:::a/${id.example.com/a:sub}'}")
        try policy.checkIsEvaluated(issuers: ["other", "ID.example.com/a"])
        #expect(policy.warnings(issuers: ["id.example.com/a"]).isEmpty)
        #expect(throws: MalformedPolicy.self) { try policy.checkIsEvaluated(issuers: ["id.example.com"]) }
        // Without any provider there is no session that it could fail to deny.
        try policy.checkIsEvaluated(issuers: [])
        #expect(policy.warnings(issuers: []).first?.contains("no session has id.example.com/a:sub") == true)
    }

    @Test("Keys of what only AWS has are absent")
    func absentKeys() throws {
        #expect(try Fixtures.holds("'Null':{'aws:MultiFactorAuthAge':true,'aws:VpcSourceIp':true}"))
        #expect(try Fixtures.holds("'StringNotEquals':{'aws:ResourceOrgID':'o-1'}"))
        #expect(try !Fixtures.holds("'ForAnyValue:StringLike':{'aws:PrincipalOrgPaths':'*'}"))
    }

    @Test(
        "A trust policy asks for claims of the providers that it names",
        arguments: [
            ("keycloak:8443/realms/a", "keycloak:8443/realms/a:groups", true), ("localhost", "localhost:sub", true),
            ("id.example.com", "ID.example.com:sub", true), ("id.example.com", "login.example.com:sub", false),
            ("id.example.com", "asw:SourceIp", false), ("id.example.com/a", "id.example.com:sub", false),
        ])
    func claims(issuer: String, key: String, isEvaluated: Bool) throws {
        let statement =
            "{'Effect':'Allow','Action':'sts:AssumeRoleWithWebIdentity','Condition':{'StringNotEquals':{'\(key)':'a'}},"
            + "'Principal':{'Federated':'arn:aws:iam::\(Fixtures.account):oidc-provider/\(issuer)'}}"
        #expect(try (problem(.roleTrust, statement) == nil) == isEvaluated)
    }
}
