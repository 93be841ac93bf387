package import MetadataState

/// Refuses to drop the claim of a cluster that may still be running. It catches an operator's mistake, and nothing relies on it.
package struct DropCheck: Sendable {
    /// Nothing reads this key, and a round removes it if it is left behind.
    private static let trialKey = "check/space"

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
            if survey.runningTimes.contains(where: (since...since + LifecycleDay.real.milliseconds).contains) {
                return refusal(
                    "belongs to a cluster that was running within the last three hours; stop it for good, and try again later")
            }
            return LineageSurvey.all.then { surveys in
                guard surveys.flatMap(\.claims).contains(where: { $0.name == name }) else { return .done(()) }
                return requireWritable(store, ownRounds: surveys.first { $0.lineage == own }?.rounds ?? [])
            }
        }
    }

    /// The other cluster's silence means nothing if the store is full or down, or was until a moment ago.
    private func requireWritable(_ store: String, ownRounds: [HorizonKey]) -> OutsideSteps<Void> {
        StoreSteps.put(Self.trialKey).then { _ in StoreSteps.tryToDelete([Self.trialKey], check: .done(())) }.then { _ in
            // The other cluster may not have retried since then.
            let settled = now - min(now, 3 * retry)
            guard let last = ownRounds.map(\.milliseconds).filter({ $0 <= settled }).max(), settled - last > hour + hour / 2
            else { return .done(()) }
            return refusal(
                "cannot be dropped yet: this cluster's deletion rounds in \(store) have paused, and an outage there would hide a "
                    + "running cluster; fix anything that the leader's `store list` reports, and try five minutes after the next round"
            )
        }
    }

    private func refusal(_ reason: String) -> OutsideSteps<Void> {
        .refused(EngineError(.preconditionFailed, "the claim \(name) \(reason)"))
    }
}
