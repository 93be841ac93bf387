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
            guard request.isDecidedAlike(forKeysWithPrefix: prefix, bucketPolicy: rules.policy, for: [.getObject]) else {
                return nil
            }
            let verdict = rules.decide(
                request, .object(.getObject), key: prefix, in: request.bucket, of: right.bucketOwner, object: nil)
            return verdict == .dependsOnObject ? nil : verdict == .admitted
        }
        return request.isCostlyToDecide ? try await deciding(for: request, decide) : try decide()
    }

    /// Whether the decision that admitted a request also holds for every other key with a prefix that its own key has.
    package func admitsAll(withPrefix prefix: [UInt8], like request: ClientRequest) async throws(S3Error) -> Bool {
        guard let right = request.right, request.isDecidedByPolicies else { return true }
        let decide = { @Sendable [request, rules = rules(of: right)] () throws(S3Error) -> Bool in
            request.isDecidedAlike(forKeysWithPrefix: prefix, bucketPolicy: rules.policy)
        }
        return request.isCostlyToDecide ? try await deciding(for: request, decide) : try decide()
    }
}

extension ClientRequest {
    /// No condition sees the key, so only the statements' resources can tell two keys apart.
    /// - Parameter actions: nil for those that the request needs.
    func isDecidedAlike(forKeysWithPrefix prefix: [UInt8], bucketPolicy: Policy?, for actions: [Action]? = nil) -> Bool {
        var policies = identity.recorded?.caller.policies ?? Policies()
        policies.resource = bucketPolicy
        let resource = Request.arn(bucket: bucket, keyBytes: prefix)
        let asked: [Action] = actions ?? neededActions.map { $0.action }
        return asked.allSatisfy { policies.treatAlike(resourcesBeginningWith: resource, for: $0) }
    }
}
