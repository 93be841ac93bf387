package import Engines
package import ObjectDataStore
package import ReplicaCore
import Synchronization

/// Keeps this replica's bodies while a replacement of the state is prepared: what nothing names any more may be named by the next state.
///
/// Any thread may ask; the applier's tells it what the log says.
package final class RestoreHold: Sendable {
    /// Its deletions are counted in `removals` while they are under way.
    package let lifetimes: BodyLifetimes
    private let removals = Removals()
    private let restore = Mutex<RestoreID?>(nil)

    private final class Removals: Sendable {
        let count = Mutex(0)
    }

    package init(_ store: ObjectDataStore) {
        lifetimes = BodyLifetimes { [removals] released in
            removals.count.withLock { $0 += 1 }
            Task {
                await store.delete(released)
                removals.count.withLock { $0 -= 1 }
            }
        }
    }

    /// After the publication of the state that says so, and before anything is released that it has released.
    package func apply(_ state: RestoreState) {
        let prepared = state.preparation?.restore
        restore.withLock { restore in
            restore = prepared
            if prepared == nil { lifetimes.resume() } else { lifetimes.hold() }
        }
    }

    /// Whether nothing is being deleted here any more until that replacement has come to its end.
    func isInForce(for id: RestoreID) -> Bool { restore.withLock { $0 } == id && removals.count.withLock { $0 } == 0 }
}
