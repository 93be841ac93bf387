import AdminDocuments
import ArgumentParser

struct IAMCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "iam", abstract: "Questions about what policies allow.", subcommands: [SimulateAccess.self])
}

struct SimulateAccess: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate", abstract: "Tell whether a user, a group or a role may do something, and why.",
        discussion: "Exit code 1 if something is denied.")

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
            "An action: GetObject, or of another service than S3 iam:CreateUser. Give several to ask for several.",
            valueName: "name"))
    var action: [String]

    @Option(
        help: ArgumentHelp(
            "What it is done to: photos, photos/cat.jpg, or an ARN. Give several to ask for several. (default: *)",
            valueName: "resource"))
    var resource: [String] = []

    @Option(help: ArgumentHelp("A file with the bucket's policy, which counts too; - is standard input.", valueName: "file"))
    var bucketPolicy: String?

    @OptionGroup var options: AccessOptions

    mutating func run() async throws {
        var isAllowed = false
        do throws(AdminFailure) {
            let iam = AccessClient(client: try connection.client(), account: options.account, seconds: seconds())
            isAllowed = try await simulate(iam)
        } catch { throw error.show(as: connection.output) }
        if !isAllowed { throw ExitCode.refused }
    }

    func carryOut(with iam: AccessClient) async throws(AdminFailure) { _ = try await simulate(iam) }

    /// - Returns: whether all is allowed.
    private func simulate(_ iam: AccessClient) async throws(AdminFailure) -> Bool {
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
        let isAllowed = results.allSatisfy { $0["EvalDecision"].text == "allowed" }
        if !isAllowed, connection.output == .table {
            if resource.isEmpty { Console.warn("Without --resource only policies for all buckets and objects count.") }
            if bucketPolicy == nil { Console.warn("A bucket's policy counts only with --bucket-policy.") }
        }
        return isAllowed
    }
}
