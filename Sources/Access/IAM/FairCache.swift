/// A cache that accounts share. When it is full, it evicts single entries of the account that holds the most bytes, so no account
/// can push another below an equal share.
@usableFromInline
package struct FairCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline
    struct Entry: Sendable {
        @usableFromInline let value: Value
        let account: String
        let byteCount: Int
        /// In its account's `keys`.
        var place: Int
    }

    private struct Share: Sendable {
        var keys: [Key] = []
        var byteCount = 0
    }

    private let byteCountMax: Int
    @usableFromInline var entries: [Key: Entry] = [:]
    private var shares: [String: Share] = [:]
    /// Victims are scattered, so a hit writes nothing, and a cycle through too many keys still has hits.
    private var scatter: UInt64 = 0
    package private(set) var byteCount = 0

    package init(byteCountMax: Int) { self.byteCountMax = byteCountMax }

    package var count: Int { entries.count }

    @inlinable
    package subscript(key: Key) -> Value? { entries[key]?.value }

    package mutating func insert(_ value: Value, for key: Key, of account: String, byteCount size: Int) {
        remove(key)
        guard size <= byteCountMax else { return }
        entries[key] = Entry(value: value, account: account, byteCount: size, place: shares[account]?.keys.count ?? 0)
        shares[account, default: Share()].keys.append(key)
        shares[account]?.byteCount += size
        byteCount += size
        while byteCount > byteCountMax, let victim = nextVictim(sparing: key) { remove(victim) }
    }

    private mutating func nextVictim(sparing newest: Key) -> Key? {
        guard let keys = shares.values.max(by: { $0.byteCount < $1.byteCount })?.keys else { return nil }
        scatter &+= 0x9E37_79B9_7F4A_7C15
        let place = Int(scatter >> 32) % keys.count
        return keys[keys[place] == newest ? (place + 1) % keys.count : place]
    }

    private mutating func remove(_ key: Key) {
        guard let entry = entries.removeValue(forKey: key), var share = shares.removeValue(forKey: entry.account) else {
            return
        }
        byteCount -= entry.byteCount
        share.byteCount -= entry.byteCount
        let last = share.keys.removeLast()
        if entry.place < share.keys.count {
            share.keys[entry.place] = last
            entries[last]?.place = entry.place
        }
        if !share.keys.isEmpty { shares[entry.account] = share }
    }
}
