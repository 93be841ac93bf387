import BodyIdentity

/// The unit of replication: one write as it goes through the log, and as `MetadataStateMachine` applies it, once, on each replica.
///
/// Everything that the result depends on is in it or in the replicated state: replicas that apply the same operations in the
/// same order hold the same bytes. docs/formats/operation.md has its layout.
package struct MetadataOperation: Hashable, Sendable {
    /// At most so many changes in one `batchOps`: what a DeleteObjects request may hold.
    package static let batchCountMax = 1000

    /// Ascending for its proposer. It names the operation in results and logs; `apply` does not depend on it.
    package var opID: UInt64
    /// Milliseconds UTC, taken once by the proposer, so that each replica writes the same times.
    package var timestamp: UInt64
    package var payload: Payload
    /// The nodes that hold the stored body that the payload names, as its proposer knows; ascending. Empty where it names none, and on a
    /// single node.
    package var bodyHolders: [UInt64]
    /// For the change feed. `nil`: the owner of the bucket asked for it, and an object was put in the plain way.
    package var cause: ChangeCause?

    /// At most so many bytes of inline bodies in one `transaction`. An entry of the log has 8 MiB, with keys and attributes.
    package static let transactionByteCountMax = 7 << 20

    /// What an operation does: one change, or several in order.
    package enum Payload: Hashable, Sendable {
        case change(MetadataChange)
        /// Each of them may fail without stopping the others.
        case batchOps([MetadataChange])
        /// All of them are made or none. Each sees what those before it did.
        case transaction([MetadataChange])
    }

    package init(opID: UInt64, timestamp: UInt64, payload: Payload, bodyHolders: [UInt64] = [], cause: ChangeCause? = nil) {
        self.opID = opID
        self.timestamp = timestamp
        self.payload = payload
        self.bodyHolders = bodyHolders
        self.cause = cause
    }

    package init(opID: UInt64, timestamp: UInt64, change: MetadataChange) {
        self.init(opID: opID, timestamp: timestamp, payload: .change(change))
    }

    package var opType: OperationType {
        switch payload {
        case .change(let change): change.opType
        case .batchOps: .batchOps
        case .transaction: .transaction
        }
    }
}

extension MetadataOperation.Payload {
    package var changes: [MetadataChange] {
        switch self {
        case .change(let change): [change]
        case .batchOps(let changes), .transaction(let changes): changes
        }
    }

    /// As the request says: all changes of an operation have the same, but for those of a bucket whose owner asked, which have none.
    package var cause: ChangeCause? {
        switch self {
        case .change(let change): change.cause
        case .batchOps(let changes): changes.lazy.compactMap { $0.cause }.first
        case .transaction(let changes): Self.cause(ofAll: changes)
        }
    }

    /// The changes of a transaction are decided one by one, so their grounds can differ.
    private static func cause(ofAll changes: [MetadataChange]) -> ChangeCause? {
        var first: ChangeCause?
        var all: AccessGrounds?
        for change in changes {
            guard let cause = change.cause else { continue }
            first = first ?? cause
            guard let grounds = cause.grounds else { continue }
            all = all ?? grounds
            if all?.add(grounds) == false { break }
        }
        if let all { first?.grounds = all }
        return first
    }

    package var onlyReads: Bool {
        switch self {
        case .change(let change): change.opType.onlyReads
        case .batchOps(let changes), .transaction(let changes): changes.allSatisfy { $0.opType.onlyReads }
        }
    }

    /// It only puts objects whose content is in the operation itself.
    package var onlyPutsWithoutFiles: Bool {
        func isOne(_ change: MetadataChange) -> Bool {
            guard case .putObject(let put) = change else { return false }
            if case .stored = put.body { return false }
            return true
        }
        switch self {
        case .change(let change): return isOne(change)
        case .batchOps(let changes), .transaction(let changes): return changes.allSatisfy(isOne)
        }
    }

    /// A record of one of its changes is to name a stored body.
    package var namesBody: Bool {
        switch self {
        case .change(let change): change.storedBody != nil
        case .batchOps(let changes), .transaction(let changes): changes.contains { $0.storedBody != nil }
        }
    }

    /// It names a body that is in files on the nodes. A body in an outside store has a reservation instead.
    package var needsHolders: Bool { changes.contains { $0.storedBody?.id.isBornOutside == false } }

    /// It must not be proposed below this cluster version, because a member with an older build could not apply it.
    package var neededVersion: ClusterVersion {
        switch self {
        case .change(let change): change.traits.neededVersion
        case .batchOps(let changes), .transaction(let changes):
            changes.reduce(.oldestServed) { max($0, $1.traits.neededVersion) }
        }
    }

    /// Whether one of its changes could be refused by a retention that has ended.
    package var needsPassedTime: Bool {
        switch self {
        case .change(let change): change.needsPassedTime
        case .batchOps(let changes), .transaction(let changes): changes.contains { $0.needsPassedTime }
        }
    }

    /// With a time that has certainly passed in each such change.
    package func releasing(at passed: UInt64) -> Self {
        switch self {
        case .change(let change): .change(change.releasing(at: passed))
        case .batchOps(let changes): .batchOps(changes.map { $0.releasing(at: passed) })
        case .transaction(let changes): .transaction(changes.map { $0.releasing(at: passed) })
        }
    }

    /// The lowest among its changes. A check that only guards them does not count.
    package var spacePriority: SpacePriority {
        switch self {
        case .change(let change): change.traits.priority
        case .batchOps(let changes), .transaction(let changes):
            changes.lazy.filter { $0.opType != .checkObject }.map(\.traits.priority).min() ?? .removing
        }
    }

    /// For bounding queues and batches, and what to allocate for an operation: bodies and a guess for the rest.
    package var approximateByteCount: Int {
        switch self {
        case .change(let change): change.traits.approximateByteCount
        case .batchOps(let changes), .transaction(let changes): changes.reduce(0) { $0 + $1.traits.approximateByteCount }
        }
    }
}

extension MetadataChange {
    fileprivate var cause: ChangeCause? {
        switch self {
        case .createBucket(let request): request.cause
        case .changeAccess(let request): request.cause
        case .grantLease(let request): request.cause
        case .revokeLease(let request): request.cause
        default: bucket?.cause
        }
    }

    fileprivate var needsPassedTime: Bool {
        if case .deleteObject(let request) = self { return request.versionID != nil }
        if case .setObjectLock = self { return true }
        return false
    }

    fileprivate func releasing(at passed: UInt64) -> MetadataChange {
        if case .deleteObject(var request) = self, needsPassedTime {
            request.release = LockRelease(
                passedMilliseconds: passed, bypassesGovernance: request.release?.bypassesGovernance ?? false)
            return request.change
        }
        guard case .setObjectLock(var request) = self else { return self }
        request.release.passedMilliseconds = passed
        return request.change
    }
}
