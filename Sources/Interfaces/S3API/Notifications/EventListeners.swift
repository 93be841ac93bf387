package import Authorization
package import Engines
package import MetadataState
import Synchronization

/// The clients that listen for events on this node. Any thread.
package final class EventListeners: Sendable {
    /// Each listener reads the change feed for itself.
    package static let countMax = 512
    /// So that one account, or the anonymous callers of a public bucket, cannot take all places.
    package static let countMaxPerAccount = 256

    /// What listeners need of the node.
    package struct Setup: Sendable {
        let copies: BucketCopies
        /// Milliseconds UTC.
        let clock: @Sendable () -> UInt64
        /// One event as JSON, without a line's end.
        let encode: @Sendable (ListedChange, _ eventName: String, BucketInfo) -> [UInt8]

        package init(
            copies: BucketCopies, clock: @escaping @Sendable () -> UInt64,
            encode: @escaping @Sendable (ListedChange, String, BucketInfo) -> [UInt8]
        ) {
            (self.copies, self.clock, self.encode) = (copies, clock, encode)
        }
    }

    /// A listener's place. It is free again when the last reference goes, also if the response was never begun.
    package final class Place: Sendable {
        let setup: Setup
        private let listeners: EventListeners
        private let account: String

        fileprivate init(_ listeners: EventListeners, account: String, setup: Setup) {
            (self.listeners, self.account, self.setup) = (listeners, account, setup)
        }

        deinit { listeners.release(account) }

        /// False: the node is stopping.
        package var isOpen: Bool { listeners.state.withLock { $0.setup != nil } }

        /// - Parameter bucket: empty for all of the account's.
        func reader(of bucket: String, behind feed: ListChangesPage) -> ListenedBuckets.Reader {
            let scope = ListenedBuckets.Scope(account: account, bucket: bucket, history: feed.history)
            let buckets = listeners.state.withLock { state -> ListenedBuckets in
                if let known = state.tables[scope]?.buckets { return known }
                let buckets = ListenedBuckets(scope, copies: setup.copies)
                state.tables = state.tables.filter { $0.value.buckets != nil }
                state.tables[scope] = Table(buckets: buckets)
                return buckets
            }
            return ListenedBuckets.Reader(of: buckets, at: feed.end)
        }
    }

    private struct Table: Sendable { weak var buckets: ListenedBuckets? }

    private struct State {
        var setup: Setup?
        var count = 0
        var countByAccount: [String: Int] = [:]
        var tables: [ListenedBuckets.Scope: Table] = [:]
    }

    private let state = Mutex(State())

    package init() {}

    package var count: Int { state.withLock { $0.count } }

    package func open(_ setup: Setup) { state.withLock { $0.setup = setup } }

    /// Takes no more listeners, and has the present ones end within a second.
    package func close() { state.withLock { $0.setup = nil } }

    /// - Throws: `SlowDown`.
    package func place(for account: String) throws(S3Error) -> Place {
        let taken = state.withLock { state -> Result<Setup, S3Error> in
            func refusal(_ message: String) -> Result<Setup, S3Error> {
                .failure(S3Error("SlowDown", .serviceUnavailable, message))
            }
            guard let setup = state.setup else { return refusal("This node is starting or stopping. Please try again.") }
            guard state.count < Self.countMax, state.countByAccount[account, default: 0] < Self.countMaxPerAccount else {
                return refusal(
                    "Too many event listeners: at most \(Self.countMax) per node and \(Self.countMaxPerAccount) per account."
                )
            }
            state.count += 1
            state.countByAccount[account, default: 0] += 1
            return .success(setup)
        }
        return Place(self, account: account, setup: try taken.get())
    }

    private func release(_ account: String) {
        state.withLock { state in
            state.count -= 1
            let left = state.countByAccount[account, default: 1] - 1
            state.countByAccount[account] = left == 0 ? nil : left
        }
    }
}
