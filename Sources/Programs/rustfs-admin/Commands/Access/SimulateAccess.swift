import AdminDocuments
import ArgumentParser

struct IAMCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "iam", abstract: "Check what policies allow.", subcommands: [SimulateAccess.self])
}

struct SimulateAccess: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate", abstract: "Show whether a user, a group or a role may perform an action, and why.",
        discussion: "The exit code is 1 if any action is denied.")

    /// What operations of S3 need whose names are no actions.
    private static let actionsByOperation = [
        "ListBuckets": "ListAllMyBuckets", "HeadBucket": "ListBucket", "ListObjects": "ListBucket",
        "ListObjectsV2": "ListBucket", "ListObjectVersions": "ListBucketVersions",
        "ListMultipartUploads": "ListBucketMultipartUploads", "ListParts": "ListMultipartUploadParts",
        "HeadObject": "GetObject", "CopyObject": "PutObject", "PostObject": "PutObject",
        "CreateMultipartUpload": "PutObject", "UploadPart": "PutObject", "UploadPartCopy": "PutObject",
        "CompleteMultipartUpload": "PutObject", "DeleteObjects": "DeleteObject", "DeleteBucketCors": "PutBucketCORS",
        "DeleteBucketTagging": "PutBucketTagging", "DeleteBucketOwnershipControls": "PutBucketOwnershipControls",
        "GetBucketNotificationConfiguration": "GetBucketNotification",
        "PutBucketNotificationConfiguration": "PutBucketNotification",
        "GetPublicAccessBlock": "GetBucketPublicAccessBlock", "PutPublicAccessBlock": "PutBucketPublicAccessBlock",
        "DeletePublicAccessBlock": "PutBucketPublicAccessBlock",
    ]

    @OptionGroup var target: IdentityOptions

    @Option(
        help: ArgumentHelp(
            "The action to check, such as GetObject, or iam:CreateUser for a service other than S3. May be repeated.",
            valueName: "name"))
    var action: [String]

    @Option(
        help: ArgumentHelp(
            "The resource to check: photos, photos/cat.jpg, or an ARN. May be repeated. (default: *)",
            valueName: "resource"))
    var resource: [String] = []

    @Option(help: ArgumentHelp("Also evaluate the bucket policy in this file; - is standard input.", valueName: "file"))
    var bucketPolicy: String?

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let identity = try target.identity
        let kind = identity.kind.rawValue
        let found = try await iam.call("Get\(kind)", identity.with())[kind]
        var parameters: [String: String?] = ["PolicySourceArn": found["Arn"].text]
        for (index, name) in action.enumerated() {
            let operation = name.hasPrefix("s3:") ? String(name.dropFirst(3)) : name
            let needed = Self.actionsByOperation[operation]
            if let needed { Console.warn("\(operation) needs the action s3:\(needed).") }
            parameters["ActionNames.member.\(index + 1)"] = operation.contains(":") ? operation : "s3:\(needed ?? operation)"
        }
        for (index, name) in resource.enumerated() {
            let isARN = name == "*" || name.hasPrefix("arn:")
            parameters["ResourceArns.member.\(index + 1)"] = isARN ? name : "arn:aws:s3:::\(name)"
        }
        if let bucketPolicy { parameters["ResourcePolicy"] = try LocalFile.policy(bucketPolicy) }
        let results = try await iam.list("SimulatePrincipalPolicy", "EvaluationResults", parameters)
        show(
            "EvaluationResults", results,
            [
                "ACTION": { $0["EvalActionName"].cell },
                "RESOURCE": { $0["EvalResourceName"].cell },
                "DECISION": { $0["EvalDecision"].text == "allowed" ? "allowed" : "denied" },
                "WHY": { $0["Explanation"].cell },
            ])
        if results.allSatisfy({ $0["EvalDecision"].text == "allowed" }) { return }
        if connection.output == .table {
            if resource.isEmpty { Console.warn("Without --resource, only policies that cover all buckets and objects apply.") }
            if bucketPolicy == nil { Console.warn("A bucket policy is evaluated only with --bucket-policy.") }
        }
        throw .verdict(.refused)
    }
}
