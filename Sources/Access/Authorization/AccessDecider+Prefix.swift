import AccessPolicy
import IAM
import MetadataState

extension AccessDecider {
    /// Decides at once whether the caller of an admitted listing may read the latest versions of all keys with a prefix.
    /// - Returns: nil if that may depend on the key or on the object.
    package func mayReadObjects(withPrefix prefix: [UInt8], listedBy listing: ClientRequest) async throws(S3Error) -> Bool? {
        guard let right = listing.right, listing.isDecidedByPolicies else { return true }
        var request = listing
        (request.operation, request.key, request.options, request.versionText) = (.getObject, prefix, [:], nil)
        let decide = { @Sendable [request, rules = rules(of: right)] () throws(S3Error) -> Bool? in
            var policies = request.identity.recorded?.caller.policies ?? Policies()
            policies.resource = rules.policy
            let resource = Request.arn(bucket: request.bucket, keyBytes: prefix)
            guard policies.treatAlike(resourcesBeginningWith: resource, for: .getObject) else { return nil }
            let verdict = rules.decide(
                request, .object(.getObject), key: prefix, in: request.bucket, of: right.bucketOwner, object: nil)
            return verdict == .dependsOnObject ? nil : verdict == .admitted
        }
        return request.isCostlyToDecide ? try await deciding(for: request, decide) : try decide()
    }
}
