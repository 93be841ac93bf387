import Dispatch
import Engines
import KeyValueStore
import MetadataState
import Synchronization

/// Stands between an engine and its store: counts commits, holds them back, or lets them fail.
final class CommitGate: Sendable {
    private struct State {
        var count = 0
        var failure: KeyValueStoreError?
        var isHeld = false
    }

    private let state = Mutex(State())
    private let gate = DispatchSemaphore(value: 0)

    var count: Int { state.withLock { $0.count } }

    /// All commits fail from now on.
    func fail(_ error: KeyValueStoreError) { state.withLock { $0.failure = error } }

    /// The next commit waits, in the writer's thread, for `release`.
    func hold() { state.withLock { $0.isHeld = true } }

    func release() { gate.signal() }

    func commit(_ transaction: RocksDBStore.Transaction, to store: RocksDBStore) throws(KeyValueStoreError) {
        let (isHeld, failure) = state.withLock { state in
            defer { state.isHeld = false }
            state.count += 1
            return (state.isHeld, state.failure)
        }
        if isHeld { gate.wait() }
        if let failure { throw failure }
        try store.commit(transaction, durability: .synced)
    }
}

extension EngineBed {
    /// Opens an engine whose commits pass the gate. The caller closes it.
    func open(_ commits: CommitGate) throws -> LocalEngine {
        var configuration = configuration()
        configuration.commit = { store, transaction throws(KeyValueStoreError) in try commits.commit(transaction, to: store) }
        return try LocalEngine(configuration)
    }
}
