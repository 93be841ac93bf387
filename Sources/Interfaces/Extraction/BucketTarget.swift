import AccessPolicy
import Backup
import Crypto
import Foundation
import KeyManagement
import MetadataState

/// A bucket of the running cluster. Versions travel to the node as they are stored, so it never sends a key or a plaintext.
actor BucketTarget: ExtractionTarget {
    private struct KeyName: Hashable {
        let version: KeyVersion
        let id: String
    }

    private let name: String
    private let chosenOwner: String?
    private let source: SavedBucket
    private let node: NodeClient
    private let keys: SavedKeys
    private let overwrites: Bool
    private var prepared: PreparedBucket?
    private var keyReplies: [KeyName: KeyReply] = [:]

    init(_ name: String, owner: String?, from source: SavedBucket, node: NodeClient, keys: SavedKeys, overwrites: Bool) {
        (self.name, chosenOwner, self.source) = (name, owner, source)
        (self.node, self.keys, self.overwrites) = (node, keys, overwrites)
    }

    func prepare(performs: Bool) async throws -> [String] {
        let settings = try await source.backup.read { [source] in
            try SavedSettings(of: source.record, named: source.name, in: $0)
        }
        let request = BucketRequest(
            name: name, owner: chosenOwner, saved: settings, needsVersioning: source.hasAllVersions, performs: performs)
        let reply: PreparedBucket = try await node.ask(.prepare(request))
        prepared = reply
        return reply.remarks
    }

    func plan(_ keys: inout ArraySlice<SavedKey>) async throws -> [ExtractionJob<UInt64>] {
        let asked = keys.prefix(LookRequest.keyCountMax)
        let request = LookRequest(bucket: name, keys: asked.map { Data($0.key.bytes) }, allVersions: source.hasAllVersions)
        let found: [TargetKey] = try await node.ask(.look(request))
        guard (1...asked.count).contains(found.count) else { throw ExtractionRefusal("The node's response is not valid.") }
        keys.removeFirst(found.count)
        return zip(asked, found).map { saved, target in
            let plan = KeyPlan(saved.versions, over: target, overwrites: overwrites)
            var job = ExtractionJob(
                key: saved.key, name: "\(saved.key)", outcome: plan.outcome,
                versions: plan.versions.isEmpty ? saved.versions : plan.versions, condition: target.revision)
            job.resumes = plan.isInterrupted
            if plan.outcome != .kept, saved.versions.last?.isMarker == true { job.remark = Self.deletionRemark }
            return job
        }
    }

    private static let deletionRemark =
        "A key that was deleted before the backup stays behind its delete marker. Read its versions by id, or use --to-dir."

    func checkRoom(for jobs: [ExtractionJob<UInt64>]) async throws {
        guard let first = jobs.first else { return }
        let request = RoomRequest(bucket: name, key: Data(first.key.bytes), byteCount: jobs.reduce(0) { $0 &+ $1.byteCount })
        _ = try await node.call(NodeRequest(.checkRoom(request)))
    }

    func check(_ version: SavedVersion) async throws -> String? {
        if version.info.wasLeased { throw ExtractionRefusal("it belonged to a lease, and would never expire without it") }
        _ = try await dataKey(of: version)
        let list = AccessControlList(stored: version.record.attributes.accessControlList)
        guard let prepared, prepared.keepsAccess, !list.isEmpty else { return nil }
        guard list.isPublic else {
            return "Some objects return with ACLs for other accounts. Check that those are still right."
        }
        return prepared.blocksPublicGrants
            ? "The ACLs of some objects lose their public grants, because the bucket or the account has BlockPublicAcls."
            : "Some objects return with public ACLs. Check that those are still right."
    }

    func write(
        _ version: (saved: SavedVersion, bytes: SavedContentReader)?, for job: ExtractionJob<UInt64>, if revision: UInt64
    )
        async throws -> UInt64?
    {
        guard let prepared else { preconditionFailure("the bucket is prepared first") }
        var request = VersionRequest(
            bucket: name, owner: prepared.owner, keepsAccess: prepared.keepsAccess, key: Data(job.key.bytes), revision: revision
        )
        if let saved = version?.saved {
            request.record = Data(saved.record.encode())
            request.manifest = saved.manifest.map { Data($0.encode()) }
            request.dataKey = try await dataKey(of: saved).map { key in unsafe key.withUnsafeBytes { unsafe Data($0) } }
        }
        let reply: WriteReply = try await node.ask(
            .write(request), content: version.map { ($0.bytes, $0.saved.content.byteCount) })
        return reply.revision
    }

    /// Nil if the node needs none. Otherwise the node lacks the key of the backup, and the operator has it.
    private func dataKey(of version: SavedVersion) async throws -> SymmetricKey? {
        guard let encryption = version.info.protection?.encryption, encryption.kind != .customer else { return nil }
        let name = KeyName(version: KeyVersion(of: encryption.key), id: encryption.keyID)
        let reply: KeyReply
        if let known = keyReplies[name] {
            reply = known
        } else {
            reply = try await node.ask(.tryKey(Data(encryption.encode())))
            keyReplies[name] = reply
        }
        if let problem = reply.wrappingProblem { throw ExtractionRefusal("the node cannot encrypt it: \(problem)") }
        if reply.opens { return nil }
        do { return try await keys.dataKey(encryption.key) } catch let refusal as ExtractionRefusal {
            throw ExtractionRefusal("the node cannot open the \(name.version). \(refusal)")
        }
    }
}
