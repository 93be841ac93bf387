import Fairness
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

    private let buffers: BytePool
    private let messages: BytePool
    private let transfers: BytePool
    private let calls: BytePool
    let refusals = Atomic<Int>(0)
    /// Set if the node has only this account, which then need not leave connections or calls to others.
    let soleAccount: String?

    /// - Parameter byteCountMax: for `buffers`. The other pools are sized in proportion.
    package init(byteCountMax: Int, soleAccount: String? = nil) {
        self.soleAccount = soleAccount
        buffers = BytePool(byteCountMax: byteCountMax)
        messages = BytePool(byteCountMax: byteCountMax / 2)
        transfers = BytePool(byteCountMax: byteCountMax * 2)
        // A share is half of its pool.
        calls = BytePool(byteCountMax: soleAccount == nil ? byteCountMax : byteCountMax * 2)
    }

    subscript(purpose: Purpose) -> BytePool {
        switch purpose {
        case .buffers: buffers
        case .messages: messages
        case .transfers: transfers
        case .calls: calls
        }
    }

    package func heldByteCount(for purpose: Purpose) -> Int { self[purpose].heldByteCount }

    /// Requests that wait in line for any pool.
    package var waitingCount: Int { Purpose.allCases.reduce(0) { $0 + self[$1].waitingCount } }

    /// Requests that were refused because their account had used up its calls or connections.
    package var refusalCount: Int { refusals.load(ordering: .relaxed) }
}
