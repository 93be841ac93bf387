import AdminDocuments
import ArgumentParser

struct IAMCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "iam", abstract: "Check what policies allow.", subcommands: [SimulateAccess.self])
}

struct SimulateAccess: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate", abstract: "Show whether a user, a group or a role may perform an action, and why.",
        discussion: """
            As for a real request, the bucket's policy, owner, access control lists and public access blocks count, and so do \
            the object's tags. The exit code is 1 if any action is denied.
            """)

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

    @Option(help: ArgumentHelp("Use this bucket policy instead of the stored one; - is standard input.", valueName: "file"))
    var bucketPolicy: String?

    @Option(
        help: ArgumentHelp(
            "A condition key of the request, such as s3:prefix=dana/ or aws:SourceIp=10.0.0.7. May be repeated.",
            valueName: "key=value"))
    var context: [String] = []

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
        var values: [String: [String]] = [:]
        for entry in context {
            guard let sign = entry.firstIndex(of: "="), sign > entry.startIndex else {
                throw .usage("--context takes a condition key and its value, such as s3:prefix=dana/.")
            }
            values[entry[..<sign].lowercased(), default: []].append(String(entry[sign...].dropFirst()))
        }
        for (index, (key, texts)) in values.enumerated() {
            let entry = "ContextEntries.member.\(index + 1)"
            parameters["\(entry).ContextKeyName"] = key
            for (place, text) in texts.enumerated() { parameters["\(entry).ContextKeyValues.member.\(place + 1)"] = text }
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
        let missing = Set(results.flatMap { $0["MissingContextValues"].list.map(\.cell) })
        if connection.output == .table, !missing.isEmpty {
            Console.warn("The request had no \(missing.sorted().joined(separator: ", ")). Set such keys with --context.")
        }
        if results.allSatisfy({ $0["EvalDecision"].text == "allowed" }) { return }
        if connection.output == .table, resource.isEmpty {
            Console.warn("Without --resource, only policies that cover all buckets and objects apply.")
        }
        throw .verdict(.refused)
    }
}
