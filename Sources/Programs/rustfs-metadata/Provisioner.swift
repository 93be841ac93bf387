import Authorization
import Engines
import IAM
import Logging
import MetadataState
import Replication
import S3API
import ServerSettings
import Telemetry

/// Applies the `bootstrap` section of the configuration. `IAMDirectory.bootstrap` decides what each item needs.
struct Provisioner<Engine: ObjectEngine>: Sendable {
    private struct Progress {
        var hasKey = false
        /// Of the access records at the last pass. A restore changes it.
        var stateID: UInt64?
        var idleCount = 0
        var remarks: [String] = []
        var members: Set<String> = []
        /// Steps since the members changed, or since a restore.
        var calmCount = 0
    }

    /// In the worker's status, which is one line. The log has all of them.
    private static var shownCountMax: Int { 5 }
    /// So many idle steps pass before remarks are checked again, and before a wait for older nodes is logged.
    private static var idleCountMax: Int { 10 }
    /// A bucket takes five decisions at most, unless other nodes get in the way.
    private static var decisionCountMax: Int { 16 }

    let wanted: ServerConfiguration.Bootstrap
    /// Of the buckets: the root account.
    let owner: Owner
    let objectOwnership: ObjectOwnership
    let store: IAMStore<Engine>
    let engine: any ServedEngine
    let logger: Logger

    /// Takes over the master key first, because it seals the secret keys of new users.
    var worker: Worker {
        let schedule = WorkerSchedule(every: .seconds(1), retry: Duration.seconds(1)...Duration.seconds(30))
        return Worker("bootstrap", schedule, state: Progress()) { progress, context in await step(&progress, context) }
    }

    private func step(_ progress: inout Progress, _ context: WorkerContext) async -> Worker.Next {
        if !progress.hasKey {
            do throws(IAMError) { try await MasterSecrets.takeOver(store, logger) } catch {
                // A cluster that starts has no leader yet, which is no reason to warn or to back off.
                context.fail(error.message)
                return .idle
            }
            progress.hasKey = true
            context.succeed()
        }
        progress.idleCount += 1
        // A node of release 1.0.0 keeps no records, and would bring back what they leave deleted.
        if !engine.runs(.safeDefaults) {
            if progress.idleCount == Self.idleCountMax, !wanted.isEmpty {
                logger.notice("Bootstrap waits until all nodes are upgraded")
            }
            return .idle
        }
        let stateID = engine.accessRecords.stateID
        var node = await ownNode()
        progress.calmCount = node.members == progress.members && stateID == progress.stateID ? progress.calmCount + 1 : 0
        progress.members = node.members
        node.isSettled = node.hasSection && progress.calmCount >= Self.idleCountMax
        let isDue =
            progress.calmCount == Self.idleCountMax || !progress.remarks.isEmpty && progress.idleCount >= Self.idleCountMax
        if stateID == progress.stateID, !isDue { return .notDue }
        let found: (refusals: [String], remarks: [String])
        do throws(IAMError) { found = try await applyAll(of: node, context) } catch {
            if !wanted.isEmpty {
                logger.warning("Bootstrap is delayed and will retry", metadata: ["reason": "\(error.message)"])
            }
            context.fail(error.message)
            return wanted.isEmpty ? .idle : .retry
        }
        for remark in found.remarks where !progress.remarks.contains(remark) {
            logger.warning("A part of the bootstrap section is not in force", metadata: ["reason": "\(remark)"])
        }
        (progress.stateID, progress.idleCount, progress.remarks) = (stateID, 0, found.remarks)
        let problems = found.refusals + found.remarks
        if !problems.isEmpty {
            let restCount = problems.count - Self.shownCountMax
            let shown = problems.prefix(Self.shownCountMax).joined(separator: "; ")
            context.fail("cannot apply \(shown)" + (restCount > 0 ? "; and \(restCount) more" : ""))
        }
        let hasSection = wanted.hasLists || !wanted.isEmpty
        return hasSection && found.refusals.isEmpty ? .idle : .finished
    }

    /// - Throws: what may pass by itself. The rest is for the operator.
    private func applyAll(of node: BootstrapNode, _ context: WorkerContext) async throws(IAMError) -> (
        refusals: [String], remarks: [String]
    ) {
        let listed = items
        var (refusals, remarks): ([String], [String]) = ([], [])
        var delay: IAMError?
        // Removed items go first, because a new one may take over a key.
        let removed = try await store.bootstrapItems(besides: listed, of: node)
        for item in removed + listed {
            do throws(IAMError) {
                remarks += try await apply(item, of: node).map { "\(item.title): \($0)" }
            } catch {
                // A later item may take a right away, which needs neither the master key nor space.
                if error == .masterKeyMissing || error.code == "StorageFull" {
                    delay = delay ?? error
                    continue
                }
                if error.status >= 500 || error.code == "ConcurrentModification" { throw error }
                logger.error(
                    "Bootstrap cannot apply an item; fix the configuration and restart",
                    metadata: ["what": "\(item.title)", "reason": "\(error.message)"])
                refusals.append("\(item.title): \(error.message)")
            }
            context.advance()
        }
        if let delay { throw delay }
        try await store.endBootstrap(of: node)
        return (refusals, remarks)
    }

    /// - Returns: the remarks about it.
    private func apply(_ item: BootstrapItem, of node: BootstrapNode) async throws(IAMError) -> [String] {
        var hasWritten = false
        for _ in 0..<Self.decisionCountMax {
            let step = try await store.bootstrap(item, of: node, nowMilliseconds: engine.time.now) {
                () async throws(IAMError) -> BootstrapContext.Bucket? in
                item.kind == .bucket ? try await bucket(named: item.name) : nil
            }
            let outcome = step.outcome
            for call in outcome.calls { audit(call.action, call.target, outcome: outcome.refusal?.code ?? "done") }
            if let refusal = outcome.refusal { throw refusal }
            guard let write = outcome.bucketWrite else {
                if hasWritten || !outcome.calls.isEmpty {
                    logger.notice("Bootstrap applied an item", metadata: ["what": "\(item.title)"])
                }
                return outcome.remarks
            }
            if outcome.changes.isEmpty, try await perform(write, item, step) { hasWritten = true }
        }
        throw IAMError("ConcurrentModification", 409, "The access records or \(item.title) keep changing.")
    }

    private func audit(_ action: String, _ target: String, outcome: String) {
        logger.audit(
            "bootstrap",
            metadata: ["action": "\(action)", "by": "the configuration", "target": "\(target)", "outcome": "\(outcome)"])
    }
}

extension Provisioner {
    /// Each may refer to those before it.
    private var items: [BootstrapItem] {
        var items: [BootstrapItem] = []
        func add(_ kind: BootstrapItem.Kind, _ name: String, _ describe: (inout BootstrapItem) -> Void) {
            var item = BootstrapItem(kind, name)
            describe(&item)
            items.append(item)
        }
        for policy in wanted.policies { add(.policy, policy.name) { $0.document = policy.document } }
        for group in wanted.groups { add(.group, group.name) { $0.policies = group.policies } }
        for user in wanted.users {
            add(.user, user.name) { item in
                (item.policies, item.groups) = (user.policies, user.groups)
                item.accessKey = user.accessKey.map { (id: $0.id, secret: $0.secret) }
            }
        }
        for bucket in wanted.allBuckets {
            add(.bucket, bucket.name) { ($0.document, $0.isVersioned) = (bucket.policy, bucket.isVersioned) }
        }
        return items
    }

    private func ownNode() async -> BootstrapNode {
        var node = BootstrapNode(id: BootstrapNode.singleID, members: [])
        if let status = await (engine as? ReplicatedEngine)?.node.status() {
            node = BootstrapNode(id: "\(status.node)", members: Set(status.peers.map { "\($0.id)" }))
        }
        node.hasSection = wanted.hasLists
        node.policyNames = Set(wanted.policies.map { $0.name.lowercased() })
        return node
    }

    private func bucket(named name: String) async throws(IAMError) -> BootstrapContext.Bucket? {
        let reference = BucketReference(name: name, changedBy: .bootstrap)
        do throws(EngineError) {
            let info = try await engine.getBucket(reference, read: .linearizable)
            let stored = try await engine.getBucketDocuments(reference, read: .linearizable)[.policy]
            return BootstrapContext.Bucket(
                isOwn: info.owner.canonicalID == owner.canonicalID,
                policy: stored.isEmpty ? nil : String(decoding: BucketPolicy(stored: stored).text, as: UTF8.self),
                isVersioned: info.versioning == .enabled)
        } catch {
            guard error.code == .noSuchBucket else { throw IAMError(S3Error(error)) }
            return nil
        }
    }

    /// - Returns: false if another node was faster, so that the item must be decided again.
    private func perform(
        _ write: BootstrapOutcome.BucketWrite, _ item: BootstrapItem, _ step: IAMStore<Engine>.BootstrapStep
    ) async throws(IAMError) -> Bool {
        // It is refused once the item's record has changed, so a slow node does not undo a later edit.
        var reference = BucketReference(name: item.name, changedBy: .bootstrap)
        (reference.requiredOwner, reference.ignoresDocuments) = (owner.canonicalID, true)
        (reference.access, reference.scope) = (step.version, step.scope)
        let target = "Bucket=\(item.name)"
        switch write {
        case .create:
            // The policy is part of the creation, so the bucket is never without it.
            var documents = BucketDocuments()
            documents[.ownershipControls] = objectOwnership.document
            documents[.policy] = step.storedPolicy
            var creation = CreateBucket(name: item.name, owner: owner, location: "", documents: documents)
            creation.cause = reference.cause
            return try await submit(creation, as: "CreateBucket", item.document == nil ? target : "\(target) Policy=set")
        case .setPolicy:
            var request = SetBucketDocument(bucket: reference, kind: .policy, bytes: step.storedPolicy)
            request.priority = .revoking
            return try await submit(request, as: item.document == nil ? "DeleteBucketPolicy" : "PutBucketPolicy", target)
        case .setVersioning:
            let request = SetBucketVersioning(bucket: reference, versioning: item.isVersioned ? .enabled : .suspended)
            return try await submit(request, as: "PutBucketVersioning", target)
        }
    }

    private func submit(_ request: some WriteRequest, as action: String, _ target: String) async throws(IAMError) -> Bool {
        do throws(EngineError) { _ = try await engine.write(request) } catch {
            if [.accessChanged, .bucketAlreadyOwnedByYou, .noSuchBucket].contains(error.code) { return false }
            let refusal = IAMError(S3Error(error))
            audit(action, target, outcome: refusal.code)
            throw refusal
        }
        audit(action, target, outcome: "done")
        return true
    }
}
