import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOPosix
import Synchronization

/// Runs the checks of the store that the replica asks for, on a thread of their own. A new one ends the one before.
final class StoreChecks: Sendable {
    private let thread = NIOThreadPool(numberOfThreads: 1)
    /// Of the check that is wanted; 0: none is.
    private let number = Atomic<UInt64>(0)

    init() { thread.start() }

    /// - Parameter done: is not called for a check that was ended.
    func run(
        _ check: StoreCheck, of store: @escaping @Sendable () -> RocksDBStore, in storage: StateStorage,
        done: @escaping @Sendable (StoreCheck.Outcome) -> Void
    ) {
        number.store(check.number, ordering: .relaxed)
        thread.submit { [self] state in
            guard case .active = state, isWanted(check) else { return }
            let outcome = check.run(on: store, in: storage.paths.keyValue, storage.fileSystem) { [self] in isWanted(check) }
            if isWanted(check) { done(outcome) }
        }
    }

    private func isWanted(_ check: StoreCheck) -> Bool { number.load(ordering: .relaxed) == check.number }

    func close() async {
        number.store(0, ordering: .relaxed)
        try? await thread.shutdownGracefully()
    }
}
