import AccessPolicy
package import Engines
import IAM
import MetadataState

/// Decides the operations of one transaction. Those that differ only in their keys share one decision, unless a policy could tell
/// the keys apart. Each operation still names the versions that its right rests on, so sharing delays no revocation.
package struct SharedRights {
    private final class Precedent {
        let request: ClientRequest
        /// Nil: each key needs its own decision.
        let right: BucketRight?

        init(_ request: ClientRequest, _ right: BucketRight?) { (self.request, self.right) = (request, right) }
    }

    /// Each operation is compared with all of them, and a transaction has few kinds.
    private static let precedentCountMax = 8

    private var precedents: [Precedent] = []

    package init() {}

    /// Like `AccessDecider.rightAtHand`. All requests must be of the same call, and their keys must be UTF-8.
    package mutating func right(of request: ClientRequest, by access: AccessDecider<some ObjectEngine>) -> BucketRight? {
        // Policies refuse a name that is too long for them.
        guard (1...ObjectKey.byteCountMax).contains(request.key.count) else { return access.rightAtHand(of: request) }
        if let precedent = precedents.first(where: { request.differsOnlyInKey(from: $0.request) }) {
            return precedent.right ?? access.rightAtHand(of: request)
        }
        guard let right = access.rightAtHand(of: request) else { return nil }
        if precedents.count < Self.precedentCountMax {
            let isAlike = request.isDecidedAlike(forKeysWithPrefix: [], bucketPolicy: right.held?.rules.policy)
            precedents.append(Precedent(request, isAlike ? right : nil))
        }
        return right
    }
}
