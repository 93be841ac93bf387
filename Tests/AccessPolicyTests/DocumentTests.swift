import AccessPolicy
import Testing

@Suite("What is not understood is refused")
struct DocumentTests {
    private func problem(_ json: String, _ kind: Policy.Kind) -> String? {
        do throws(MalformedPolicy) {
            _ = try Policy(Array(json.replacing("'", with: "\"").utf8), kind: kind, name: "")
            return nil
        } catch { return error.description }
    }

    @Test(
        "A document",
        arguments: [
            ("", "first byte"), (" {}", "first byte"), ("[]", "first byte"), ("{}", "Statement is empty"),
            ("{'Statement':[]}", "empty"),
            ("{'Statement':{}", "Syntax errors"), ("{'Statement':{}}x", "Syntax errors"),
            ("{'Statement':{},}", "Syntax errors"),
            ("{'Version':'2012-10-18'}", "valid version"), ("{'Version':2012}", "valid version"),
            ("{'Id':'a'}", "Unknown field Id"),
            ("{'statement':[]}", "Unknown field statement"),
            ("{'Version':'2012-10-17','Version':'2012-10-17'}", "Duplicate field Version"),
            ("{'Statement':[1]}", "type object (Statement 1)"),
            (String(repeating: "{'a':", count: 3000), "Syntax errors"),
            (String(repeating: " ", count: 20_481), "larger than 20480 bytes"),
        ])
    func documents(json: String, reason: String) {
        #expect(problem(json, .identity)?.contains(reason) == true, "\(problem(json, .identity) ?? "accepted")")
    }

    private static let allow = "'Effect':'Allow','Action':'s3:GetObject','Resource':'*'"

    @Test(
        "A statement of an identity policy",
        arguments: [
            (allow, nil), ("'Sid':'',\(allow)", nil), ("'Sid':'a b',\(allow)", "alpha-numeric"),
            ("'Sid':'read-only_1',\(allow)", nil),
            ("\(allow),'Effect':'Deny'", "Duplicate field"),
            ("\(allow),'Principal':'*'", "should not specify a principal"),
            ("\(allow),'Extra':1", "Unknown field Extra"), ("\(allow),'NotAction':'*'", "both Action and NotAction"),
            ("'Effect':'allow','Action':'*','Resource':'*'", "Invalid effect"), ("'Action':'*','Resource':'*'", "field Effect"),
            ("'Effect':'Allow','Resource':'*'", "field Action"), ("'Effect':'Allow','Action':'*'", "field Resource"),
            ("'Effect':'Allow','Action':[],'Resource':'*'", "must not be empty"),
            ("'Effect':'Allow','Action':1,'Resource':'*'", "type string"),
            ("'Effect':'Allow','Action':'s3:ListObjects','Resource':'*'", nil),
            ("'Effect':'Allow','Action':'GetObject','Resource':'*'", "prefaced by a vendor"),
            ("'Effect':'Allow','Action':['ec2:RunInstances','s3:Nothing*'],'Resource':'*'", nil),
            ("'Effect':'Allow','Action':'*','Resource':'logs/*'", "must be in ARN format"),
            ("'Effect':'Allow','Action':'*','Resource':'arn:aws:s3:::'", "must be in ARN format"),
            ("'Effect':'Allow','Action':'*','Resource':'arn:aws:s3:::${aws:username'", "invalid policy variable"),
            ("'Effect':'Allow','Action':'*','Resource':'arn:aws:s3:::${aws:nobody}'", "invalid policy variable"),
            ("'Effect':'Allow','Action':'*','Resource':'arn:aws:s3:::${aws:TagKeys}'", "invalid policy variable"),
            ("'Effect':'Allow','Action':'*','Resource':'arn:aws:s3:::a/${aws:CalledVia}'", "invalid policy variable"),
            ("'Effect':'Allow','Action':'*','Resource':'arn:aws:iam::${aws:userid}:user/a'", "must be in ARN format"),
        ])
    func statements(statement: String, reason: String?) {
        let found = problem("{'Version':'2012-10-17','Statement':{\(statement)}}", .identity)
        if let reason { #expect(found?.contains(reason) == true, "\(found ?? "accepted")") } else { #expect(found == nil) }
    }

    @Test(
        "A condition",
        arguments: [
            ("'StringEqual':{'aws:username':'a'}", "Invalid Condition type : StringEqual"),
            ("'StringEqualsIfExist':{'aws:username':'a'}", "Invalid Condition type"),
            ("'NullIfExists':{'aws:username':'true'}", "Invalid Condition type"),
            ("'Numeric':{'s3:max-keys':1}", "Invalid Condition type"),
            ("'StringEquals':{'aws:Nothing':'a'}", "invalid condition key: aws:Nothing"),
            ("'StringEquals':{'ec2:InstanceType':'a'}", "invalid condition key"),
            ("'StringEquals':{'jwt:sub':'a'}", "invalid condition key"),
            ("'StringEquals':{'aws:PrincipalTag':'a'}", "invalid condition key"),
            ("'StringEquals':{'aws:PrincipalTag/':'a'}", "invalid condition key"),
            ("'StringEquals':{'aws:username/a':'a'}", "invalid condition key"),
            ("'StringEquals':{'aws:a.b:c':'a'}", "invalid condition key"),
            ("'StringEquals':{'s3:BucketTag/a':'a'}", "invalid condition key"),
            ("'StringEquals':'a'", "must have a key"), ("'StringEquals':{'aws:username':{}}", "type string"),
            ("'NumericEquals':{'s3:max-keys':'ten'}", "Invalid value"),
            ("'NumericEquals':{'s3:max-keys':'nan'}", "Invalid value"),
            ("'DateEquals':{'aws:CurrentTime':'2021-02-29'}", "Invalid value"),
            ("'Bool':{'aws:SecureTransport':'yes'}", "Invalid value"),
            ("'DateEquals':{'aws:CurrentTime':'2021-02-28T10:00'}", "Invalid value"),
            ("'IpAddress':{'aws:SourceIp':'10.0.0.0/33'}", "Invalid value"),
            ("'IpAddress':{'aws:SourceIp':'10.0.0'}", "Invalid value"),
            ("'IpAddress':{'aws:SourceIp':'010.0.0.1'}", "Invalid value"),
            ("'IpAddress':{'aws:SourceIp':':1::2'}", "Invalid value"),
            ("'IpAddress':{'aws:SourceIp':'1::2::3'}", "Invalid value"),
            ("'IpAddress':{'aws:SourceIp':'1:2:3:4:5:6:7:8:9'}", "Invalid value"),
            (
                "'BinaryEquals':{'aws:UserAgent':'a==='}",
                "Invalid value in condition: a=== (Statement 1, Condition, BinaryEquals of"
            ),
        ])
    func conditions(condition: String, reason: String) {
        let found = problem("{'Statement':{\(Self.allow),'Condition':{\(condition)}}}", .identity)
        #expect(found?.contains(reason) == true, "\(found ?? "accepted")")
    }

    @Test(
        "A statement of the policy of the bucket logs",
        arguments: [
            ("'Principal':'*','Action':'s3:GetObject','Resource':'arn:aws:s3:::logs/*'", nil),
            ("'Principal':'*','Action':'s3:*','Resource':'arn:aws:s3:::logs'", nil),
            ("'Principal':'*','Action':['s3:GetObject','s3:ListBucket'],'Resource':'arn:aws:s3:::logs*'", nil),
            ("'Action':'s3:GetObject','Resource':'arn:aws:s3:::logs/*'", "Missing required field Principal"),
            ("'Principal':'*','Action':'s3:GetObject','Resource':'arn:aws:s3:::photos/*'", "Policy has invalid resource"),
            ("'Principal':'*','Action':'s3:GetObject','Resource':'arn:aws:iam:::logs/*'", "Policy has invalid resource"),
            ("'Principal':'*','Action':'s3:GetObject','Resource':'arn:aws:s3:::logs'", "Action does not apply to any resource"),
            (
                "'Principal':'*','Action':'s3:ListBucket','Resource':'arn:aws:s3:::logs/*'",
                "Action does not apply to any resource"
            ),
            ("'Principal':'*','Action':'s3:ListAllMyBuckets','Resource':'*'", "Action does not apply to any resource"),
            ("'Principal':'*','Action':'s3:HeadBucket','Resource':'*'", "Policy has invalid action"),
            ("'Principal':'*','Action':'s3:ListenBucketNotification','Resource':'arn:aws:s3:::logs'", nil),
            ("'Principal':'*','Action':'iam:*','Resource':'*'", "Policy has invalid action"),
            ("'NotPrincipal':{'AWS':'111122223333'},'Action':'s3:*','Resource':'*'", "NotPrincipal is not supported"),
            ("'Principal':'alice','Action':'s3:*','Resource':'*'", "Invalid principal"),
            ("'Principal':{'AWS':'arn:aws:iam::111122223333:user/*'},'Action':'s3:*','Resource':'*'", "Invalid principal"),
            ("'Principal':{'AWS':'arn:aws:iam::1111:root'},'Action':'s3:*','Resource':'*'", "Invalid principal"),
            (
                "'Principal':{'AWS':'arn:aws:sts::111122223333:assumed-role/a'},'Action':'s3:*','Resource':'*'",
                "Invalid principal"
            ),
            ("'Principal':{'Somebody':'a'},'Action':'s3:*','Resource':'*'", "Invalid principal"),
            (
                "'Principal':'*','Action':'s3:*','Resource':'*','Condition':{'StringEquals':{'aws:ResourceTag/a':'a'}}",
                "aws:ResourceTag/a is not supported"
            ),
            ("'Principal':{},'Action':'s3:*','Resource':'*'", "Invalid principal"),
        ])
    func bucketPolicies(statement: String, reason: String?) {
        let found = problem("{'Id':'a','Statement':{'Effect':'Allow',\(statement)}}", .bucket("logs"))
        if let reason { #expect(found?.contains(reason) == true, "\(found ?? "accepted")") } else { #expect(found == nil) }
    }

    @Test("A trust policy names principals and actions of STS, and no resource")
    func roleTrust() {
        let start = "{'Statement':{'Effect':'Allow','Principal':{'AWS':'111122223333'}"
        #expect(problem(start + ",'Action':'sts:AssumeRole'}}", .roleTrust) == nil)
        #expect(
            problem(start + ",'Action':'sts:AssumeRole','Resource':'*'}}", .roleTrust)?.contains("prohibited field") == true)
        #expect(problem(start + ",'Action':'s3:GetObject'}}", .roleTrust)?.contains("AssumeRole actions") == true)
    }

    @Test("Sids are unique in a policy")
    func ids() {
        let statement = "{'Sid':'a',\(Self.allow)}"
        #expect(
            problem("{'Statement':[\(statement),\(statement)]}", .identity)?.contains("must be unique. (Statement 2)") == true)
    }
}
