import Raft

/// A node that has diverged says and promises nothing more, but applies the rest of what it knows to be committed. It may have stopped in
/// the middle of replaying its log, and an operator can only save what its state contains.
extension LocalNode {
    mutating func finishApplying(after event: ReplicaEvent) {
        if case .logFetched(let fetch, let entries) = event { core.fetched(fetch, entries) }
        guard case .applied(let report) = event, report.index > applied else { return }
        applied = report.index
        core.applied(to: report.index)
    }

    mutating func handOutCommitted() {
        guard let ready = core.takeReady() else { return }
        if !ready.apply.isEmpty { effects.append(.apply(ready.apply)) }
        for fetch in ready.fetches where fetch.purpose == .apply { effects.append(.fetch(fetch)) }
    }
}
