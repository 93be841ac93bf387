import KeyValueStore
import MetadataState

/// The leases that the `LeaseKeeper` has yet to end. Accounts take turns, so that a mass expiry delays only its own account.
struct ExpiredLeases: Sendable {
    /// A hash of an account's id, which takes less memory than the id. Accounts that collide only share their turn.
    typealias Account = UInt64

    /// Of one entry, for which clients' writes wait. A lease with more objects gets an entry to itself.
    private static let entryMax = (leaseCount: 250, objectCount: UInt64(500))

    private var queues: [Account: ArraySlice<UInt64>] = [:]
    /// The keys of `queues`.
    private var turns: ArraySlice<Account> = []
    /// They stay here until the state no longer has them.
    private var proposed: [UInt64] = []

    static func account(of lease: LeaseRecord) -> Account {
        RecordHash.contribution(KeySchema.system, Array(lease.account.utf8), [UInt8]()).low
    }

    var isEmpty: Bool { turns.isEmpty && proposed.isEmpty }
    var count: Int { queues.values.reduce(proposed.count) { $0 + $1.count } }

    func hasWaiting(of account: Account) -> Bool { queues[account] != nil }

    mutating func add(_ id: UInt64, of account: Account) {
        if !hasWaiting(of: account) { turns.append(account) }
        queues[account, default: []].append(id)
    }

    /// - Returns: the leases for the next entry.
    mutating func next(_ reader: MetadataReader<some KeyValueReader>) throws(MetadataReadError) -> [UInt64] {
        var (left, objectCount): ([UInt64], UInt64) = ([], 0)
        for id in proposed where try reader.lease(id) != nil { left.append(id) }
        proposed = left
        if !left.isEmpty { return left }
        for _ in 0..<Self.entryMax.leaseCount {
            guard let account = turns.first, let id = queues[account]?.first else { break }
            if let lease = try reader.lease(id) {
                objectCount += lease.objectCount
                guard proposed.isEmpty || objectCount <= Self.entryMax.objectCount else { break }
                proposed.append(id)
            }
            turns.removeFirst()
            queues[account]?.removeFirst()
            if queues[account]?.isEmpty == true { queues[account] = nil } else { turns.append(account) }
        }
        return proposed
    }
}
