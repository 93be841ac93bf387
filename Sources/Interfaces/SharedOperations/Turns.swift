package import Authorization
package import Fairness
import MetadataState

extension ObjectOperations {
    /// - Parameter bucket: tells the tenant of an anonymous caller.
    package func line(of identity: S3Identity, bucket: String = "") -> AccountTurns.Line? {
        turns?.line(of: identity.owner.canonicalID, tenant: identity.tenant(bucket: bucket))
    }

    /// Runs a costly step in a turn of the caller's account (docs/internals/turns.md). The step must not wait for the client.
    package func inTurn<Value>(
        of identity: S3Identity, bucket: String = "", _ step: () async throws(S3Error) -> Value
    ) async throws(S3Error) -> Value {
        guard let line = line(of: identity, bucket: bucket) else { return try await step() }
        return try await line.run { (hasWaited: Bool) async throws(S3Error) -> Value in
            if hasWaited {
                if Task.isCancelled { throw .clientLeft }
                try await access.credentials.requireValid(identity)
            }
            return try await step()
        }
    }
}
