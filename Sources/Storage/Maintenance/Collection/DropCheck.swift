package import MetadataState

/// Refuses to drop the claim of a cluster that may still be running. It catches an operator's mistake, and nothing relies on it.
package struct DropCheck: Sendable {
    private let name: String
    private let own: OutsideID?
    private let now: UInt64
    private let hour: UInt64
    private let retry: UInt64

    /// - Parameter retryMilliseconds: how soon a cluster asks a failing store again.
    package init(of name: String, by own: OutsideID?, now: UInt64, hourMilliseconds: UInt64, retryMilliseconds: UInt64) {
        (self.name, self.own, self.now, hour, retry) = (name, own, now, hourMilliseconds, retryMilliseconds)
    }

    package func steps(in store: String) -> OutsideSteps<Void> {
        guard let cluster = OutsideClaim.cluster(named: name) else { return .done(()) }
        guard cluster != own else { return refusal("is this cluster's own claim") }
        return LineageSurvey.of(cluster).then { survey in
            let since = now - min(now, 3 * hour)
            // A date in the future must not block the drop for ever.
            let times = survey.runningTimes.filter { $0 <= since + LifecycleDay.real.milliseconds }
            guard let last = times.max() else { return .done(()) }
            guard last >= since else { return requireOwnRound(after: last + hour + hour / 2, in: store) }
            return refusal(
                "belongs to a cluster that was running within the last three hours; stop it for good, and try again later")
        }
    }

    /// The other cluster's silence means nothing if the store has been full or down since its next key was due.
    private func requireOwnRound(after time: UInt64, in store: String) -> OutsideSteps<Void> {
        guard let own else { return .done(()) }
        return LineageSurvey.of(own).then { survey in
            // If the store has only just come back, the other cluster has yet to notice.
            let times = survey.rounds.map(\.milliseconds).filter { $0 <= now - min(now, 3 * retry) }
            guard let last = times.max(), last < time else { return .done(()) }
            return refusal(
                "may belong to a running cluster that cannot write to \(store), where this cluster has had no recent round either; "
                    + "fix anything that `rustfs-admin store list` reports, and try again five minutes after the next round")
        }
    }

    private func refusal(_ reason: String) -> OutsideSteps<Void> {
        .refused(EngineError(.preconditionFailed, "the claim \(name) \(reason)"))
    }
}
