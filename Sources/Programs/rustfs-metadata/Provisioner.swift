import AdminAPI
import AdminDocuments
import Authorization
import Engines
import IAM
import Logging
import MetadataState
import NIOHTTP1
import S3API
import ServerSettings
import Telemetry

/// What `Provisioner` has begun to create: names in the replicated state, which no API writes. Whoever could write one would
/// have the next start give back rights that were taken away.
protocol ProvisioningNotes: Sendable {
    /// All of them, of the newest state.
    func notes() async throws(IAMError) -> Set<String>
    func setNote(_ name: String, _ isThere: Bool) async throws(IAMError)
    /// What is stored for the policy of a bucket. All whom it names must exist.
    func policyToStore(_ text: String, on bucket: String) async throws(S3Error) -> [UInt8]
}

extension IAMStore: ProvisioningNotes {}

/// Creates what `bootstrap` of the configuration names and the service does not have.
///
/// A user, a group or a bucket takes several calls. Before the first one a note is made, and after the last one it goes. So
/// the next start of any node finishes what was broken off, and leaves alone what was whole once. Several nodes may be at it,
/// so each call may have been made already.
struct Provisioner: AccessCaller {
    private typealias Wanted = ServerConfiguration.Bootstrap

    private enum Item {
        case policy(Wanted.Policy)
        case group(Wanted.Group)
        case user(Wanted.User)
        case bucket(Wanted.Bucket)

        /// Also of its note.
        var name: String {
            switch self {
            case .policy(let policy): "policy=\(policy.name)"
            case .group(let group): "group=\(group.name)"
            case .user(let user): "user=\(user.name)"
            case .bucket(let bucket): "bucket=\(bucket.name)"
            }
        }
    }

    /// In the worker's status, which is one line. The log has all of them.
    private static let shownRefusalCountMax = 5

    let wanted: ServerConfiguration.Bootstrap
    /// Of the buckets: the root account.
    let owner: Owner
    let objectOwnership: ObjectOwnership
    let access: any AccessAdministration
    let notes: any ProvisioningNotes
    let engine: any ServedEngine
    let logger: Logger

    /// Takes over the master key first, because it seals the secret keys of new users.
    func worker(_ store: IAMStore<some ObjectEngine>) -> Worker {
        let schedule = WorkerSchedule(every: .seconds(1), retry: Duration.seconds(1)...Duration.seconds(30))
        return Worker("bootstrap", schedule, state: false) { hasKey, context in
            if !hasKey {
                do throws(IAMError) { try await MasterSecrets.takeOver(store, logger) } catch {
                    // A cluster that starts has no leader yet, which is no reason to warn or to back off.
                    context.fail(error.message)
                    return .idle
                }
                hasKey = true
                context.succeed()
            }
            do throws(AdminError) { if !wanted.isEmpty { try await createAll(context) } } catch {
                logger.warning("Bootstrap is delayed and will retry", metadata: ["reason": "\(error.message)"])
                context.fail(error.message)
                return .retry
            }
            return .finished
        }
    }

    /// - Throws: what may pass by itself. The rest is for the operator.
    private func createAll(_ context: WorkerContext) async throws(AdminError) {
        let begun: Set<String>
        do throws(IAMError) { begun = try await notes.notes() } catch { throw AdminError(error) }
        // Each may refer to those before it.
        let items =
            wanted.policies.map(Item.policy) + wanted.groups.map(Item.group) + wanted.users.map(Item.user)
            + wanted.allBuckets.map(Item.bucket)
        var refusals: [String] = []
        for item in items {
            do throws(AdminError) {
                guard try await !exists(item) || begun.contains(item.name) else { continue }
                // A refused policy must leave no note, which would later claim a bucket that somebody else has created.
                if case .bucket(let bucket) = item { _ = try await documents(of: bucket) }
                try await note(item, true)
                try await make(item)
                try await note(item, false)
                logger.notice("Bootstrap created a resource", metadata: ["what": "\(item.name)"])
            } catch {
                if error.status.code >= 500 || error.code == "ConcurrentModification" { throw error }
                logger.error(
                    "Bootstrap cannot create a resource; fix the configuration and restart",
                    metadata: ["what": "\(item.name)", "reason": "\(error.message)"])
                refusals.append("\(item.name): \(error.message)")
            }
        }
        if refusals.isEmpty { return }
        let restCount = refusals.count - Self.shownRefusalCountMax
        let shown = refusals.prefix(Self.shownRefusalCountMax).joined(separator: "; ")
        context.fail("cannot create \(shown)" + (restCount > 0 ? "; and \(restCount) more" : ""))
    }
}

extension Provisioner {
    @discardableResult
    func call(_ action: String, _ parameters: [String: String?]) async throws(AdminError) -> AccessValue {
        let given = parameters.compactMapValues { $0 }
        let request = AccessRequest(action, given)
        if action.hasPrefix("Get") || action.hasPrefix("List") { return try await access.perform(request) }
        let shown = ["UserName", "GroupName", "PolicyName", "PolicyArn", "AccessKeyId"]
        let target = shown.compactMap { name in given[name].map { "\(name)=\($0)" } }.joined(separator: " ")
        do throws(AdminError) {
            let answer = try await access.perform(request)
            audit(action, target, outcome: "done")
            return answer
        } catch {
            audit(action, target, outcome: error.code)
            throw error
        }
    }

    private func write(_ request: some WriteRequest, as action: String, _ target: String) async throws(EngineError) {
        do throws(EngineError) { _ = try await engine.write(request) } catch {
            audit(action, target, outcome: AdminError(error).code)
            throw error
        }
        audit(action, target, outcome: "done")
    }

    /// One line for each write, because an item that is rejected halfway keeps the rights that it has got.
    private func audit(_ action: String, _ target: String, outcome: String) {
        logger.audit(
            "bootstrap",
            metadata: ["action": "\(action)", "by": "the configuration", "target": "\(target)", "outcome": "\(outcome)"])
    }

    /// - Parameter code: with which the call is refused if it was made before.
    /// - Returns: whether it was not.
    @discardableResult
    private func call(
        _ action: String, _ parameters: [String: String?], orAlready code: String
    ) async throws(AdminError) -> Bool {
        do throws(AdminError) {
            try await call(action, parameters)
            return true
        } catch {
            guard error.code == code else { throw error }
            return false
        }
    }

    private func note(_ item: Item, _ isThere: Bool) async throws(AdminError) {
        do throws(IAMError) { try await notes.setNote(item.name, isThere) } catch { throw AdminError(error) }
    }

    private func exists(_ item: Item) async throws(AdminError) -> Bool {
        switch item {
        // Else the name stands for a ready-made one.
        case .policy(let policy): return try await !policyARN(policy.name).hasPrefix("arn:aws:iam::aws:")
        case .group(let group):
            return try await call("GetGroup", ["GroupName": group.name, "MaxItems": "1"], orAlready: "NoSuchEntity")
        case .user(let user): return try await call("GetUser", ["UserName": user.name], orAlready: "NoSuchEntity")
        case .bucket(let bucket):
            do throws(EngineError) {
                _ = try await engine.getBucket(BucketReference(name: bucket.name, requiredOwner: nil), read: .linearizable)
                return true
            } catch {
                guard error.code == .noSuchBucket else { throw AdminError(error) }
                return false
            }
        }
    }

    private func make(_ item: Item) async throws(AdminError) {
        switch item {
        case .policy(let policy):
            try await call(
                "CreatePolicy", ["PolicyName": policy.name, "PolicyDocument": policy.document],
                orAlready: "EntityAlreadyExists")
        case .group(let group):
            try await call("CreateGroup", ["GroupName": group.name], orAlready: "EntityAlreadyExists")
            for policy in group.policies {
                try await call("AttachGroupPolicy", ["GroupName": group.name, "PolicyArn": try await policyARN(policy)])
            }
        case .user(let user): try await make(user)
        case .bucket(let bucket): try await make(bucket)
        }
    }

    private func make(_ user: Wanted.User) async throws(AdminError) {
        try await call("CreateUser", ["UserName": user.name], orAlready: "EntityAlreadyExists")
        for group in user.groups { try await call("AddUserToGroup", ["UserName": user.name, "GroupName": group]) }
        for policy in user.policies {
            try await call("AttachUserPolicy", ["UserName": user.name, "PolicyArn": try await policyARN(policy)])
        }
        guard let key = user.accessKey else { return }
        let parameters = ["UserName": user.name, "AccessKeyId": key.id, "SecretAccessKey": key.secret]
        if try await call("CreateAccessKey", parameters, orAlready: "EntityAlreadyExists") { return }
        let keys = try await list("ListAccessKeys", "AccessKeyMetadata", ["UserName": user.name])
        guard keys.contains(where: { $0["AccessKeyId"].text == key.id }) else {
            // Without the key's id, because the text goes into the bundles for bug reports.
            throw AdminError(.conflict, "EntityAlreadyExists", "The access key belongs to another user.")
        }
    }

    private func documents(of bucket: Wanted.Bucket) async throws(AdminError) -> BucketDocuments {
        var documents = BucketDocuments()
        documents[.ownershipControls] = objectOwnership.document
        if let text = bucket.policy {
            do throws(S3Error) { documents[.policy] = try await notes.policyToStore(text, on: bucket.name) } catch {
                throw AdminError(error)
            }
        }
        return documents
    }

    /// The policy is part of the creation, so the bucket is never without it, and a node that comes late replaces no other.
    private func make(_ bucket: Wanted.Bucket) async throws(AdminError) {
        let reference = BucketReference(name: bucket.name, changedBy: .bootstrap)
        var creation = CreateBucket(name: bucket.name, owner: owner, location: "", documents: try await documents(of: bucket))
        creation.cause = reference.cause
        let target = "Bucket=\(bucket.name)"
        do throws(EngineError) {
            do throws(EngineError) {
                try await write(creation, as: "CreateBucket", bucket.policy == nil ? target : "\(target) Policy=set")
            } catch {
                guard error.code == .bucketAlreadyOwnedByYou else { throw error }
            }
            if bucket.isVersioned, try await engine.getBucket(reference, read: .linearizable).versioning == .unversioned {
                try await write(SetBucketVersioning(bucket: reference, versioning: .enabled), as: "PutBucketVersioning", target)
            }
        } catch { throw AdminError(error) }
    }
}

extension AdminError {
    fileprivate init(_ error: IAMError) {
        self.init(HTTPResponseStatus(statusCode: error.status), error.code, error.message)
    }

    fileprivate init(_ error: EngineError) { self.init(S3Error(error)) }

    fileprivate init(_ error: S3Error) { self.init(error.httpStatus, error.code, error.message) }
}
