import AccessPolicy
import Testing

@Suite("Policies that have more than AWS's actions")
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

    @Test("MinIO's field ID is accepted")
    func minIOID() throws {
        let json = #"{"ID":"","Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}"#
        #expect(try Policy(Array(json.utf8), kind: .identity, name: "").byteCount == json.utf8.count)
    }
}
