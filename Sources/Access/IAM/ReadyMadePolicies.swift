/// Managed policies that every account has and none can change.
enum ReadyMadePolicies {
    /// `readonly`, `readwrite` and `writeonly` allow what other servers' policies of these names do: `readonly` lists nothing.
    static let all: [IAMResource] = [
        policy("AdministratorAccess", "ANPAIWMBCKSKIEE64ZLYK", "Allows everything.", ["*"]),
        policy("AmazonS3FullAccess", "ANPAIFIR6V6BVTRAHWINE", "Allows everything in S3.", ["s3:*"]),
        policy(
            "AmazonS3ReadOnlyAccess", "ANPAIZTJ4DXE7G6AGAE6M", "Lists and reads all buckets and objects.",
            ["s3:Get*", "s3:List*"]),
        policy("IAMFullAccess", "ANPAI7XKCFMBPM3QQRRVQ", "Allows everything in IAM.", ["iam:*"]),
        policy(
            "IAMReadOnlyAccess", "ANPAJKSO7NDY4T57MWDSQ", "Lists and reads users, groups, roles and policies.",
            ["iam:Get*", "iam:List*", "iam:SimulateCustomPolicy", "iam:SimulatePrincipalPolicy"]),
        policy("admin", "ANPAADMIN000000000000", "Allows everything.", ["*"]),
        policy(
            "readonly", "ANPAREADONLY000000000", "Reads objects whose names are known.",
            ["s3:GetBucketLocation", "s3:GetObject"]),
        policy("readwrite", "ANPAREADWRITE00000000", "Allows everything in S3.", ["s3:*"]),
        policy("writeonly", "ANPAWRITEONLY00000000", "Writes objects.", ["s3:PutObject"]),
    ]

    static let byARN = Dictionary(uniqueKeysWithValues: all.map { ($0.arn, $0) })
    /// The ARN by itself in small letters.
    static let arns = Dictionary(uniqueKeysWithValues: all.map { ($0.arn.lowercased(), $0.arn) })

    private static func policy(_ name: String, _ id: String, _ description: String, _ actions: [String]) -> IAMResource {
        let actions = actions.map { "\"\($0)\"" }.joined(separator: ",")
        let text = """
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":[\(actions)],"Resource":"*"}]}
            """
        return IAMResource(
            kind: .policy, account: "aws", id: id, name: name, description: description,
            documents: [IAMResource.Document(name: "v1", text: text)], defaultVersion: "v1", versionCount: 1)
    }
}
