import AccessPolicy
import Testing

@Suite("Policies that have more than AWS's actions, or more than an older release reads")
struct WiderPolicyTests {
    @Test(
        "An action that does not exist allows nothing, and is warned of",
        arguments: [
            ("s3:HeadBucket", "s3:HeadBucket matches no action of this service. Did you mean s3:ListBucket?"),
            ("s3:GetObjcet", "s3:GetObjcet matches no action of this service. Did you mean s3:GetObject?"),
            ("s4:PutObject", "s4:PutObject matches no action of this service. Did you mean s3:PutObject?"),
            ("s3:Nothing*", "s3:Nothing* matches no action of this service."),
            ("admin:ServerInfo", "admin:ServerInfo matches no action of this service."),
            ("s3:\\u001b[2J", "s3:?[2J matches no action of this service."),
        ])
    func unknownActions(name: String, warning: String) throws {
        let policy = try Fixtures.policy(.identity, "{'Effect':'Allow','Action':['\(name)','s3:PutObjectT*'],'Resource':'*'}")
        #expect(policy.warnings(issuers: []) == ["Statement 1: \(warning)"])
        let allowed = Action.allCases.filter { action in
            Policies(identity: [policy]).decide(Fixtures.request(Fixtures.alice, action)) { _ in nil }.isAllowed
        }
        #expect(allowed == [.putObjectTagging])
    }

    @Test(
        "An action that fits none of its statement's resources gets a warning",
        arguments: [
            ("b/*", "s3:ListBucket"), ("b", "s3:GetObject"), ("b*", nil), ("b','arn:aws:s3:::b/k", nil),
        ] as [(String, String?)])
    func misplacedActions(resource: String, action: String?) throws {
        let statement = "{'Effect':'Deny','Action':['s3:GetObject','s3:ListBucket'],'Resource':['arn:aws:s3:::\(resource)']}"
        let warnings = try Fixtures.policy(.identity, statement).warnings(issuers: [])
        #expect(warnings.map { String($0.split(separator: " ")[2]) } == (action.map { [$0] } ?? []))
    }

    @Test("There are at most ten warnings")
    func manyWarnings() throws {
        let names = (0..<500).map { "'s3:Nothing\($0)'" }.joined(separator: ",")
        let policy = try Fixtures.policy(.identity, "{'Effect':'Allow','Action':[\(names)],'Resource':'*'}")
        #expect(policy.warnings(issuers: []).count == 10)
    }

    @Test(
        "What cluster version 8 lacks is found",
        arguments: [
            ("'Action':['s3:GetObject','s3:Listen*','ec2:RunInstances','*']", nil),
            ("'Sid':'a-b','Action':'*'", "the Sid a-b"), ("'NotAction':'s3:HeadBucket'", "the action s3:HeadBucket"),
            ("'Action':'s3:ForceDeleteBucket'", "the action s3:ForceDeleteBucket"),
            ("'Action':'*','Condition':{'Null':{'aws:SourceVpce':true,'s3:prefix':true,'s3:ExistingObjectTag/a':true}}", nil),
            ("'Action':'*','Condition':{'Null':{'s3:signatureAge':true}}", "s3:signatureAge"),
            ("'Action':'*','Condition':{'Null':{'aws:MultiFactorAuthPresent':true}}", "aws:MultiFactorAuthPresent"),
            ("'Action':'*','Condition':{'BoolIfExists':{'aws:MultiFactorAuthPresent':true}}", "aws:MultiFactorAuthPresent"),
            ("'Action':'*','Condition':{'BoolIfExists':{'aws:MultiFactorAuthPresent':false}}", nil),
            ("'Action':'*','Condition':{'Null':{'aws:VpcSourceIp':true}}", "always absent"),
            ("'Action':'*','Condition':{'StringEquals':{'s3:prefix':'${id.example.com:sub}'}}", "id.example.com:sub"),
            ("'Action':'ec2:*','Condition':{'Null':{'s3:ExistingObjectTag/a':true}}", "s3:ExistingObjectTag/a"),
        ])
    func identityPolicies(statement: String, feature: String?) throws {
        let found = try Fixtures.policy(.identity, "{'Effect':'Deny','Resource':'*',\(statement)}").newerThanVersion8
        if let feature { #expect(found?.contains(feature) == true, "\(found ?? "nothing")") } else { #expect(found == nil) }
    }

    @Test(
        "Cluster version 8 has claims of tokens only, and of issuers with a dot",
        arguments: [
            ("sts:AssumeRoleWithWebIdentity", "id.example.com:sub", false), ("sts:AssumeRole", "id.example.com:sub", true),
            ("sts:AssumeRoleWithWebIdentity", "keycloak:8443/a.b:sub", true),
        ])
    func trustPolicies(action: String, key: String, isNewer: Bool) throws {
        let statement = "{'Effect':'Allow','Principal':'*','Action':'\(action)','Condition':{'StringEquals':{'\(key)':'a'}}}"
        #expect(try (Fixtures.policy(.roleTrust, statement).newerThanVersion8 != nil) == isNewer)
    }

    @Test("MinIO's field ID is accepted")
    func minIOID() throws {
        let json = #"{"ID":"","Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}"#
        #expect(try Policy(Array(json.utf8), kind: .identity, name: "").newerThanVersion8 == "the field ID")
    }
}
