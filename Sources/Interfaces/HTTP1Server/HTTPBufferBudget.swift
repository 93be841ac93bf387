import Synchronization

/// The memory that a node holds for its clients. Several servers may share it. See docs/internals/memory.md.
///
/// It has a pool for each purpose, so that nobody waits for room in a pool while holding the room that others wait for there.
package final class HTTPBufferBudget: Sendable {
    package enum Purpose: String, Sendable, CaseIterable {
        /// Requests in progress, their results, and bytes that clients have not taken.
        case buffers
        /// Long gRPC messages. Their calls may wait for `buffers`.
        case messages
        /// What uploads, copies and streams keep between two pieces (`KeptMemory`). Its holders can go on without `buffers`.
        case transfers
        /// Open gRPC calls, and requests that wait for `buffers`. Whoever finds no room here is refused.
        case calls
    }

    final class Count: Sendable {
        let bytes = Atomic<Int>(0)
    }

    final class Pool: Sendable {
        let byteCountMax: Int
        let heldByteCount = Atomic<Int>(0)
        let waitingCount = Atomic<Int>(0)
        /// The configuration names all accounts, so this stays small.
        private let accounts = Mutex<[String: Count]>([:])

        init(byteCountMax: Int) { self.byteCountMax = byteCountMax }

        func count(of account: String) -> Count {
            accounts.withLock { accounts in
                let count = accounts[account] ?? Count()
                accounts[account] = count
                return count
            }
        }
    }

    private let buffers: Pool
    private let messages: Pool
    private let transfers: Pool
    private let calls: Pool
    let refusals = Atomic<Int>(0)
    /// Set if the node has only this account, which then need not leave connections or calls to others.
    let soleAccount: String?

    /// - Parameter byteCountMax: for `buffers`. The other pools are sized in proportion.
    package init(byteCountMax: Int, soleAccount: String? = nil) {
        self.soleAccount = soleAccount
        buffers = Pool(byteCountMax: byteCountMax)
        messages = Pool(byteCountMax: byteCountMax / 2)
        transfers = Pool(byteCountMax: byteCountMax * 2)
        // A share is half of its pool.
        calls = Pool(byteCountMax: soleAccount == nil ? byteCountMax : byteCountMax * 2)
    }

    subscript(purpose: Purpose) -> Pool {
        switch purpose {
        case .buffers: buffers
        case .messages: messages
        case .transfers: transfers
        case .calls: calls
        }
    }

    package func heldByteCount(for purpose: Purpose) -> Int { self[purpose].heldByteCount.load(ordering: .relaxed) }

    /// Requests that wait in line for any pool.
    package var waitingCount: Int { Purpose.allCases.reduce(0) { $0 + self[$1].waitingCount.load(ordering: .relaxed) } }

    /// Requests that were refused because their account had used up its calls or connections.
    package var refusalCount: Int { refusals.load(ordering: .relaxed) }
}
