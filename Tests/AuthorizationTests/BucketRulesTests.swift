import AccessPolicy
import Authorization
import MetadataState
import Testing

@Suite("Decisions by a bucket's policy, without any protocol")
struct BucketRulesTests {
    private static let owner = Owner(canonicalID: "owner-id", displayName: "Owner")
    private static let guest = S3Identity(accessKey: "guest", owner: Owner(canonicalID: "guest-id", displayName: "Guest"))

    /// Whether a policy that allows everyone these actions admits a request of another account.
    private func admits(
        _ operation: S3Operation, allowing actions: [String], if condition: String? = nil,
        _ describe: (inout ClientRequest) -> Void = { _ in }
    ) throws -> Bool {
        var documents = BucketDocuments()
        documents[.policy] = Array(
            """
            {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Principal": "*", "Action": \(actions),
            "Resource": ["arn:aws:s3:::bucket", "arn:aws:s3:::bucket/*"]\(condition.map { ", \"Condition\": \($0)" } ?? "")}}
            """.utf8)
        let bucket = BucketInfo(name: "bucket", createdMilliseconds: 0, owner: Self.owner, versioning: .enabled, location: "")
        var request = ClientRequest(
            operation, bucket: "bucket", key: operation.row.route?.level == .object ? Array("key".utf8) : [], by: Self.guest,
            from: RequestOrigin(address: nil, isSecure: true), nowMilliseconds: 1_000_000)
        describe(&request)
        return try BucketRules(documents, of: bucket, region: "us-east-1").admits(request, to: "bucket", of: Self.owner)
    }

    @Test("What a write reveals or sets needs an action of its own")
    func furtherActions() throws {
        let cases: [(S3Operation, String, (inout ClientRequest) -> Void)] = [
            (.putObject, "s3:GetObject", { $0.ifMatch = ["tag"] }),
            (.putObject, "s3:GetObject", { $0.ifNoneMatch = ["*", "tag"] }),
            (.renameObject, "s3:GetObject", { $0.hasOtherPreconditions = true }),
            (.putObject, "s3:PutObjectTagging", { $0.objectTags = [] }),
            (.putObject, "s3:PutObjectAcl", { $0.grantsToOthers = true }),
        ]
        for (operation, action, describe) in cases {
            #expect(try admits(operation, allowing: ["s3:PutObject"]) { $0.ifNoneMatch = ["*"] })
            #expect(try !admits(operation, allowing: ["s3:PutObject"], describe), "\(action)")
            #expect(try admits(operation, allowing: ["s3:PutObject", action], describe), "\(action)")
        }
    }

    @Test("A version or an earlier moment needs the action for versions")
    func versions() throws {
        #expect(try !admits(.getObject, allowing: ["s3:GetObject"]) { $0.versionText = "null" })
        #expect(try !admits(.getObject, allowing: ["s3:GetObject"]) { $0.moment = .index(1) })
        #expect(try admits(.getObject, allowing: ["s3:GetObjectVersion"]) { $0.versionText = "null" })
    }

    @Test("An option meets a condition only where the operation acts on it")
    func ignoredOptions() throws {
        let prefix = #"{"StringEquals": {"s3:prefix": "home/"}}"#
        #expect(try admits(.listObjectsV2, allowing: ["s3:*"], if: prefix) { $0.options[.prefix] = "home/" })
        #expect(try !admits(.headBucket, allowing: ["s3:*"], if: prefix) { $0.options[.prefix] = "home/" })
        let tag = #"{"StringEquals": {"s3:RequestObjectTag/team": "red"}}"#
        let tags = [ResourceTag(key: "team", value: "red")]
        #expect(try admits(.putObject, allowing: ["s3:*"], if: tag) { $0.objectTags = tags })
        #expect(try !admits(.uploadPart, allowing: ["s3:*"], if: tag) { $0.objectTags = tags })
    }

    @Test("Only a signature that was made in advance has an age")
    func signatureAge() throws {
        let young = #"{"NumericLessThan": {"s3:signatureAge": "5000"}}"#
        #expect(try admits(.getObject, allowing: ["s3:*"], if: young) { $0.origin.proof = .presignedURL(signedAt: 996) })
        #expect(try !admits(.getObject, allowing: ["s3:*"], if: young) { $0.origin.proof = .presignedURL(signedAt: 995) })
        #expect(try !admits(.getObject, allowing: ["s3:*"], if: young))
    }

    @Test("A condition on the object's tags admits nobody before the object is known")
    func unknownObject() throws {
        #expect(
            try !admits(.getObject, allowing: ["s3:*"], if: #"{"StringNotEquals": {"s3:ExistingObjectTag/secret": "yes"}}"#))
    }
}
