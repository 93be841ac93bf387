import AccessPolicy
import Testing

@Suite("Whether policies can tell a bucket's keys apart")
struct AlikeKeysTests {
    private func policy(_ resource: String, element: String = "Resource", action: String = "s3:PutObject") throws -> Policy {
        try Fixtures.policy(.identity, "{'Effect':'Allow','Action':'\(action)','\(element)':['arn:aws:s3:::x','\(resource)']}")
    }

    @Test(
        "Resources that cover all of a bucket or none of it decide alike",
        arguments: [
            "*", "arn:aws:s3:::*", "arn:aws:s3:::lo*", "arn:aws:s3:::logs/*", "arn:aws:s3:::logs", "arn:aws:s3:::l*/*",
            "arn:aws:s3:::logs2/a*", "arn:aws:s3:::other/?",
        ], ["Resource", "NotResource"])
    func alike(resource: String, element: String) throws {
        let policies = Policies(identity: [try policy(resource, element: element)])
        #expect(policies.treatAlike(resourcesBeginningWith: "arn:aws:s3:::logs/", for: .putObject))
        let verdicts = ["a", "a/b", "logs", "*", "/"].map { key in
            policies.decide(Fixtures.request(Fixtures.alice, .putObject, key: key)) { _ in nil }.isAllowed
        }
        #expect(Set(verdicts).count == 1)
    }

    @Test(
        "A resource that looks at the key does not, in whichever policy it stands",
        arguments: [
            "arn:aws:s3:::logs/a", "arn:aws:s3:::logs/a*", "arn:aws:s3:::logs/?", "arn:aws:s3:::logs/*.txt", "arn:aws:s3:::*a",
            "arn:aws:s3:::l*/a/*", "arn:aws:s3:::logs/${aws:username}/*", "arn:aws:s3:::${aws:username}*",
        ])
    func different(resource: String) throws {
        let (picky, all) = (try policy(resource), try policy("*"))
        let places = [
            Policies(identity: [all, picky]), Policies(identity: [all], boundary: picky),
            Policies(identity: [all], session: [picky]), Policies(identity: [all], resource: picky),
        ]
        for policies in places { #expect(!policies.treatAlike(resourcesBeginningWith: "arn:aws:s3:::logs/", for: .putObject)) }
        #expect(Policies(identity: [picky]).treatAlike(resourcesBeginningWith: "arn:aws:s3:::logs/", for: .getObject))
    }
}
