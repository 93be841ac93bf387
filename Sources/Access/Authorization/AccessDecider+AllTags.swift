import AccessPolicy
import IAM
import MetadataState

extension AccessDecider {
    /// Whether the caller of an admitted request may read the tags of every version in its bucket. False if in doubt.
    package func mayReadAllTags(by request: ClientRequest) async throws(S3Error) -> Bool {
        guard let right = request.right else { return false }
        if request.identity.isRoot, request.identity.owner.canonicalID == right.bucketOwner.canonicalID { return true }
        let rules = self.rules(of: right)
        return try await deciding(for: request) { () throws(S3Error) -> Bool in
            var policies = request.identity.recorded?.caller.policies ?? Policies()
            policies.resource = rules.policy
            // Only a wildcard for the whole bucket matches both.
            let keys: [[UInt8]] = [[], Array(String(UInt64.random(in: .min ... .max)).utf8)]
            for action in [Action.getObjectTagging, .getObjectVersionTagging] {
                if policies.makeExceptions(to: action) { return false }
                for key in keys {
                    let admission = rules.decide(
                        request, .object(action), key: key, in: request.bucket, of: right.bucketOwner, object: nil)
                    if admission != .admitted { return false }
                }
            }
            return true
        }
    }
}
