package import BodyCore
package import BodyIdentity
package import Raft
import ReplicaCore
import Synchronization

/// The ledger of a running node. Any thread may tell it something; its keeper acts upon it.
package final class BodyLedger: Sendable {
    private let state: Mutex<BodyLedgerState>
    private let replacements = Atomic<Int>(0)
    let wake: AsyncStream<Void>.Continuation
    /// An element when there may be something to do. For one consumer.
    let wakeUps: AsyncStream<Void>

    package init(_ settings: BodyLedgerSettings) {
        state = Mutex(BodyLedgerState(settings))
        (wakeUps, wake) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    func withState<Result>(_ body: (inout BodyLedgerState) -> sending Result) -> sending Result {
        state.withLock { body(&$0) }
    }

    func wakeUp() { wake.yield() }

    func close() { wake.finish() }

    func receptionBegan(_ id: BodyID) { withState { $0.receptionBegan(id) } }

    func receptionEnded(_ id: BodyID, isStored: Bool) {
        withState { $0.receptionEnded(id, isStored: isStored) }
        wakeUp()
    }

    package func discarded(_ ids: [BodyID]) {
        withState { $0.discard(ids) }
        wakeUp()
    }

    func suspect(_ id: BodyID) {
        withState { $0.suspect(id) }
        wakeUp()
    }

    func suspectLoss(of body: StoredBody, isUrgent: Bool) {
        withState { $0.suspectLoss(of: body, isUrgent: isUrgent) }
        wakeUp()
    }

    func addDamaged(_ body: StoredBody, isUrgent: Bool) {
        withState { $0.addDamaged(body, isUrgent: isUrgent) }
        wakeUp()
    }

    /// After the publication of what the log has changed up to that entry.
    package func applied(referenced: [StoredBody], released: [BodyID], upTo index: LogIndex) {
        withState { state in
            state.referenced(referenced, upTo: index)
            if !released.isEmpty { state.released(released) }
        }
        if !referenced.isEmpty { wakeUp() }
    }

    /// How often the state was replaced since the start.
    var replacementCount: Int { replacements.load(ordering: .sequentiallyConsistent) }

    package func stateReplaced() {
        replacements.add(1, ordering: .sequentiallyConsistent)
        withState { $0.stateReplaced() }
        wakeUp()
    }
}
