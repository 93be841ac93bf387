import InMemoryStorage
import KeyValueStore
import MetadataState

/// Fills and raises allowances under the other clients of these runs, creates and deletes users that hold long leases, and sends
/// writes that depend on one account's access records. `TenantsOracle` judges them.
final class SimulatedTenants: SimulatedFeature {
    private static let accountNumbers = ["000000000001", "000000000002"]

    override var isEnabled: Bool { settings.hasCoordination }

    override func begin() { step() }

    override func step() {
        guard !isHealing else { return }
        simulation.after(10...80) { [self] in
            step()
            guard !isHealing, clients.workload.isSetUp, let node = simulation.anyNode() else { return }
            if simulation.taskRandom.chance(1, in: 12) { try TenantsOracle.recount(node.reader.reader, tally) }
            guard let change = try drawTenantChange(on: node) else { return }
            if change.opType == .grantUserLease || change.opType == .createBucket {
                return simulation.coordination.submit(.change(change))
            }
            simulation.after(0...100, on: node) { self.clients.propose(.change(change), on: node) { _ in } }
        }
    }

    /// Their leases would outlast the run, so they end only if the keeper notices this.
    func deleteUsers() throws {
        guard let node = simulation.anyNode() else { return }
        for account in Self.accountNumbers {
            let changes = try users(of: account, node.reader).map { AccessChange(key: $0, value: nil) }
            if !changes.isEmpty {
                clients.propose(.change(try accessChange(changes, of: account, node.reader)), on: node) { _ in }
            }
        }
    }

    private func drawTenantChange(on node: SimulatedNode) throws -> MetadataChange? {
        let (reader, owner) = (node.reader, CoordinatedState.owner)
        let account = simulation.taskRandom.pick(Self.accountNumbers)
        let user = try users(of: account, reader).first
        switch simulation.taskRandom.next(below: 12) {
        case 0..<3:
            let payer = simulation.taskRandom.pick([owner, owner, SimulatedParts.partedOwner]).canonicalID
            let used: UInt64 = try reader.accountQuotas().first { $0.owner == payer }?.record.metadata.byteCount ?? 0
            let allowances: [UInt64?] = [nil, used, used + 500, 1 << 30, 1 << 30, 1 << 30, 1 << 30]
            return SetQuota(.account, payer, quota: Quota(metadataByteCountMax: simulation.taskRandom.pick(allowances))).change
        case 3, 4: return try simulation.controls.census(on: node)?.change
        case 5..<8:
            // As in IAM, no id is used twice.
            let change = AccessChange(key: user ?? "\(account)/\(now)", value: user == nil ? [1] : nil)
            return try accessChange([change], of: account, reader)
        case 8:
            guard let user else { return nil }
            return GrantLease(account: owner.canonicalID, holder: user, ttlMilliseconds: 86_400_000, user: user).change
        case 9:
            guard try reader.bucket(named: account) == nil else {
                return DeleteBucket(bucket: Action.reference(account)).change
            }
            return CreateBucket(name: account, owner: owner, location: "").change
        default:
            guard let version = try accessVersion(of: account, reader) else { return nil }
            var bucket = BucketReference(name: CoordinatedState.flatBucket, requiredOwner: nil, access: version)
            bucket.scope = AccessScope(AccessOwner(account))
            return DeleteObject(bucket: bucket, key: Action.key("0"), owner: owner).change
        }
    }

    private func accessChange(_ changes: [AccessChange], of account: String, _ reader: SimulatedReader) throws -> MetadataChange
    {
        ChangeAccess(expected: try accessVersion(of: account, reader), changes: changes, owner: AccessOwner(account)).change
    }

    private func accessVersion(of account: String, _ reader: SimulatedReader) throws -> CommitPosition? {
        let state = try reader.record(KeySchema.accessState, in: KeySchema.system, AccessStateRecord.decode)
        return state?.versions[AccessScope(AccessOwner(account))]
    }

    /// The keys of their access records.
    private func users(of account: String, _ reader: SimulatedReader) throws -> [String] {
        var cursor = try reader.cursor(
            in: KeySchema.system, from: KeySchema.access(account + "/"), to: KeySchema.access(account + "0"))
        var keys: [String] = []
        while cursor.isValid {
            keys.append(String(decoding: cursor.copiedKey.dropFirst(KeySchema.accessPrefix.count), as: UTF8.self))
            try cursor.step()
        }
        return keys
    }
}
