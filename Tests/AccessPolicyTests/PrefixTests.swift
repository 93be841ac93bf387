import AccessPolicy
import Testing

@Suite struct PrefixTests {
    @Test(
        "One decision covers a prefix only if no statement tells its keys apart",
        arguments: [
            ("'Resource':'*'", "", true), ("'Resource':['arn:aws:s3:::b','arn:aws:s3:::b/*']", "", true),
            ("'Resource':'arn:aws:s3:::b/a/*'", "a/", true), ("'Resource':'arn:aws:s3:::b/a/*'", "a/deeper", true),
            ("'Resource':'arn:aws:s3:::b/a/*'", "other", true), ("'Resource':'arn:aws:s3:::b/a/*'", "a", false),
            ("'Resource':'arn:aws:s3:::b/a'", "a", false), ("'Resource':'arn:aws:s3:::b/a'", "ab", true),
            ("'Resource':'arn:aws:s3:::b/*.key'", "a.key", false), ("'Resource':'arn:aws:s3:::b/?*'", "", false),
            ("'Resource':'arn:aws:s3:::b/*/x/*'", "a/", false), ("'Resource':'arn:aws:s3:::b/*/x/*'", "a/x/", true),
            ("'Resource':['arn:aws:s3:::b/a/1','arn:aws:s3:::b/*']", "a/", true),
            ("'NotResource':'arn:aws:s3:::b/a/open'", "a/", false),
            ("'Resource':'arn:aws:s3:::b/${aws:username}*'", "a", false),
            ("'NotResource':'arn:aws:s3:::c/${aws:username}'", "a", false),
        ], ["Allow", "Deny"])
    func alike(row: (resource: String, prefix: String, isAlike: Bool), effect: String) throws {
        let policy = try Fixtures.policy(.identity, "{'Effect':'\(effect)','Action':'s3:GetObject',\(row.resource)}")
        let arn = Request.arn(bucket: "b", key: row.prefix)
        for policies in [
            Policies(identity: [policy]), Policies(boundary: policy), Policies(session: [policy]), Policies(resource: policy),
        ] {
            #expect(policies.treatAlike(resourcesBeginningWith: arn, for: .getObject) == row.isAlike)
            #expect(policies.treatAlike(resourcesBeginningWith: arn, for: .putObject))
        }
    }
}
