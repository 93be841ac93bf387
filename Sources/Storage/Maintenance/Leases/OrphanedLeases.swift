import KeyValueStore
import MetadataState

/// Finds the leases of deleted users for the `LeaseKeeper`, a bounded number at a time.
///
/// The evidence is one state that has the lease but not the access record that the lease names. Ids of users are never reused.
struct OrphanedLeases: Sendable {
    private static let stepCount = 250

    /// Who has had a long lease and is not known to be deleted.
    private var users: Set<String> = []
    private var unchecked: [String] = []
    /// Of the access records, when the last check of all users began.
    private var version: CommitPosition?
    private var needsSearch = false
    /// The last lease that the running search has seen.
    private var searchedID: UInt64?

    mutating func add(_ lease: LeaseRecord) {
        if lease.endsWithUser, users.insert(lease.user).inserted { unchecked.append(lease.user) }
    }

    /// - Returns: the ids of some leases to end.
    mutating func step(_ reader: MetadataReader<some KeyValueReader>) throws(MetadataReadError) -> [UInt64] {
        try checkUsers(reader)
        if searchedID == nil, needsSearch { (searchedID, needsSearch) = (0, false) }
        guard let start = searchedID else { return [] }
        let leases = try reader.leases(after: start, countMax: 4 * Self.stepCount)
        searchedID = leases.last?.id
        var found: [UInt64] = []
        for (id, lease) in leases where lease.endsWithUser && !users.contains(lease.user) {
            if try reader.lacksAccessRecord(lease.user) { found.append(id) }
        }
        return found
    }

    private mutating func checkUsers(_ reader: MetadataReader<some KeyValueReader>) throws(MetadataReadError) {
        if unchecked.isEmpty, !users.isEmpty {
            let newest = try reader.record(KeySchema.accessState, in: KeySchema.system, AccessStateRecord.decode)?.version
            if newest != version { (version, unchecked) = (newest, users.sorted()) }
        }
        for _ in 0..<Self.stepCount {
            guard let user = unchecked.popLast() else { return }
            guard try reader.lacksAccessRecord(user) else { continue }
            users.remove(user)
            needsSearch = true
        }
    }
}

extension LeaseRecord {
    fileprivate var endsWithUser: Bool {
        !user.isEmpty && user != Self.guestsOfRoot && ttlMilliseconds > LeaseLimits.orphanedMillisecondsMax
    }
}

extension MetadataReader {
    fileprivate func lacksAccessRecord(_ key: String) throws(MetadataReadError) -> Bool {
        try record(KeySchema.access(key), in: KeySchema.system, AccessRecord.decode) == nil
    }
}
