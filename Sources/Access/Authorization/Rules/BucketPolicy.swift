package import AccessPolicy
package import Engines
import IAM
package import MetadataState

/// What is stored for a bucket's policy: the ids of those whom it names (`Policy.naming`), each with a space behind it, and then
/// its text as it was put. That begins with `{`, which no id has.
package struct BucketPolicy: Sendable {
    package var text: [UInt8]
    var principalIDs: [String]

    init(text: [UInt8], principalIDs: [String]) {
        self.text = text
        self.principalIDs = principalIDs
    }

    package init(stored: [UInt8]) {
        let ids = stored.prefix { $0 != UInt8(ascii: "{") }
        text = Array(stored[ids.endIndex...])
        principalIDs = ids.split(separator: UInt8(ascii: " ")).map { String(decoding: $0, as: UTF8.self) }
    }

    package var stored: [UInt8] { principalIDs.flatMap { Array("\($0) ".utf8) } + text }

    /// - Throws: for what no request can have stored.
    package func compiled(for bucket: String) throws(EngineError) -> Policy {
        let damage = EngineError(.corruption, "the bucket policy cannot be read")
        do {
            guard let policy = try Policy(text, kind: .bucket(bucket), name: bucket).naming(principalIDs) else { throw damage }
            return policy
        } catch { throw damage }
    }
}

extension BucketPolicy {
    /// The policy that a bucket is to get. All whom it names must exist.
    /// - Parameter accounts: those of the configuration.
    /// - Throws: `MalformedPolicy`, what the engine throws.
    package init(
        toPut text: [UInt8], on bucket: String, _ engine: some ObjectEngine, accounts: S3CredentialStore
    ) async throws(S3Error) {
        let policy: Policy
        do throws(MalformedPolicy) {
            policy = try Policy(text, kind: .bucket(bucket), name: bucket)
            try policy.checkIsEvaluated()
        } catch {
            throw .malformedPolicy(error.description)
        }
        // A user may have been made on another node a moment ago.
        try await engine.awaitNewest()
        let owners = accounts.owners
        for id in policy.canonicalUsers where accounts.owner(canonicalID: id) == nil {
            throw .malformedPolicy("Invalid principal in policy: there is no account \"CanonicalUser\":\"\(id)\"")
        }
        let directory = IAMDirectory(engine.accessRecords, cache: PolicyCache()) { owners[$0]?.canonicalID }
        do throws(IAMError) { self.init(text: text, principalIDs: try directory.principalIDs(in: policy)) } catch {
            throw error.status == 400 ? .malformedPolicy(error.message) : .internalError(because: error.cause ?? error.message)
        }
    }
}

extension IAMStore {
    /// What `SetBucketDocument` stores for the policy of a bucket that is made without a request.
    /// - Throws: `MalformedPolicy`, what the engine throws.
    package func policyToStore(_ text: String, on bucket: String) async throws(S3Error) -> [UInt8] {
        try await BucketPolicy(toPut: Array(text.utf8), on: bucket, engine, accounts: accounts).stored
    }
}

extension S3Error {
    fileprivate static func malformedPolicy(_ reason: String) -> S3Error { S3Error("MalformedPolicy", .badRequest, reason) }
}
