package import Authorization
package import Encryption
package import Engines
package import Fairness
package import MetadataState
package import NIOCore

/// The steps that S3 and gRPC have in common. Each takes a request that has been admitted, and makes the further decisions that
/// only the objects can tell.
package final class ObjectOperations<Engine: ObjectEngine>: Sendable {
    package let access: AccessDecider<Engine>
    package let hashing: S3HashingPool
    /// Of new buckets.
    package let defaultOwnership: ObjectOwnership
    /// Nil: only keys that clients bring can encrypt.
    let keys: (any KeyService)?
    /// Nil: accounts take no turns.
    package let turns: AccountTurns?

    var engine: Engine { access.engine }

    package init(
        access: AccessDecider<Engine>, hashing: S3HashingPool, defaultOwnership: ObjectOwnership, keys: (any KeyService)?,
        turns: AccountTurns? = nil
    ) {
        self.turns = turns
        (self.access, self.hashing, self.defaultOwnership, self.keys) = (access, hashing, defaultOwnership, keys)
    }

    /// Runs work on a thread of the hashing pool.
    package func offloaded<Value: Sendable>(
        on eventLoop: any EventLoop, _ work: @escaping @Sendable () throws(S3Error) -> Value
    ) async throws(S3Error) -> Value {
        let result: Result<Value, S3Error>
        do {
            result = try await hashing.start(on: eventLoop) { () -> Result<Value, S3Error> in
                do throws(S3Error) { return .success(try work()) } catch { return .failure(error) }
            }.get()
        } catch {
            throw .stopping
        }
        return try result.get()
    }
}

extension DeleteObject {
    /// What DeleteObject asks of the engine. The conditions are checked after the names.
    package init(_ request: ClientRequest, conditions: () throws(S3Error) -> WriteConditions) throws(S3Error) {
        self.init(
            bucket: try request.bucketReference(), key: try request.objectKey(), versionID: try request.versionID(),
            owner: request.objectOwner, conditions: try conditions())
    }
}
