public import Synchronization

/// Memory for one purpose, which its users divide through `MemoryShare`s (docs/internals/memory.md). Any thread may use it.
///
/// Every request counts bytes here, so that part is inlined into the servers.
@usableFromInline
package final class BytePool: Sendable {
    @usableFromInline
    package final class Count: Sendable {
        @usableFromInline package let bytes = Atomic<Int>(0)

        package init() {}
    }

    private struct Known: Sendable {
        weak var share: MemoryShare?
    }

    @usableFromInline package let byteCountMax: Int
    @usableFromInline let held = Atomic<Int>(0)
    /// A strict pool never exceeds its size, and its users say in advance what they need. Others also count what has already arrived.
    @usableFromInline let isStrict: Bool
    let waiting = Atomic<Int>(0)
    /// Makes it one step to find room in a strict pool and take it.
    let taking = Mutex(())
    /// The configuration names all accounts, so these stay small.
    private let counts = Mutex<[String: Count]>([:])
    private let shares = Mutex<[String?: Known]>([:])

    package init(byteCountMax: Int, isStrict: Bool = false) { (self.byteCountMax, self.isStrict) = (byteCountMax, isStrict) }

    @inlinable package var heldByteCount: Int { held.load(ordering: .relaxed) }
    package var waitingCount: Int { waiting.load(ordering: .relaxed) }

    /// The account's only share, in a pool that does not tell its clients apart. Nil stands for the node itself.
    package func share(of account: String?) -> MemoryShare {
        shares.withLock { shares in
            let share = shares[account]?.share ?? MemoryShare(of: self)
            shares[account] = Known(share: share)
            return share
        }
    }

    var accountShares: [MemoryShare] { shares.withLock { $0.values.compactMap(\.share) } }

    func count(of account: String) -> Count {
        counts.withLock { counts in
            let count = counts[account] ?? Count()
            counts[account] = count
            return count
        }
    }
}
