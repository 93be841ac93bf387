package import AdminDocuments
import Engines
import MetadataState
import Mirroring
import Replication
package import Telemetry

extension AdministeredNode {
    /// Of all mirrors together. Even with JSON's escapes, a report must fit into the one frame of a call between members.
    private static let skippedByteCountMax = 100_000

    /// What this node has done itself.
    var ownMirrors: [MirrorDocument] {
        mirrors.map { MirrorDocument($0, now: engine.time.now, skippedByteCountMax: Self.skippedByteCountMax / mirrors.count) }
    }

    /// The leader's figures, for the pages that are polled. Nil on a node without mirrors.
    package func mirrorSummary() async -> [MirrorDocument]? {
        mirrors.isEmpty ? nil : await mirrorsOfLeader(leaderMirrors.recent)
    }

    func currentMirrors() async -> [MirrorDocument] { await mirrorsOfLeader(LeaderMirrors.ask) }

    private func mirrorsOfLeader(_ ask: (ReplicatedEngine) async -> [MirrorDocument]?) async -> [MirrorDocument] {
        guard let replicated, !engine.isInCharge, let leading = await ask(replicated) else { return ownMirrors }
        return leading
            + ownMirrors.filter { own in !leading.contains { $0.name == own.name } }.map { own in
                var stopped = MirrorDocument(name: own.name, state: .stopped)
                stopped.route = own.route
                return stopped
            }
    }

    /// Each node exports its own figures, so that sums count nothing twice.
    package func mirrorSamples() -> [MetricSample] { ownMirrors.flatMap(\.samples) }
}

extension MirrorDocument {
    fileprivate init(_ mirror: Mirroring.Mirror, now: UInt64, skippedByteCountMax: Int) {
        func age(_ time: UInt64) -> UInt64 { now - min(now, time) }
        let (settings, status) = (mirror.settings, mirror.status)
        let state: State =
            switch status.state {
            case .standby: .standby
            case .comparing: .comparing
            case .following: .following
            case .failing: .failing
            }
        self.init(name: settings.name, state: state)
        route = Route(
            bucket: settings.bucket, prefix: settings.prefix, url: settings.url, toBucket: settings.toBucket,
            copyDeletions: settings.copiesDeletions)
        if state != .standby { lagMs = age(status.behindSince ?? now) }
        (copied, copiedBytes, deleted) = (status.copiedCount, status.copiedByteCount, status.deletedCount)
        (failures, lastError) = (status.failureCount, status.lastError?.text)
        lastErrorAgeMs = status.lastError.map { age($0.milliseconds) }
        (compared, extra) = (status.comparedCount, status.lastComparison?.extraCount)
        lastComparisonAgeMs = status.lastComparison.map { age($0.milliseconds) }
        skippedCount = status.skippedCount
        var room = skippedByteCountMax
        for one in status.skipped {
            room -= one.key.bytes.count + one.reason.utf8.count
            guard room >= 0 else { break }
            skipped.append(Skipped(key: one.key.description, reason: one.reason))
        }
    }

    fileprivate var samples: [MetricSample] {
        let labels = [("mirror", name)]
        let lagSeconds = Double(lagMs ?? 0) / 1000
        var samples: [MetricSample] = [
            .flag("mirror_active", "1 on the node that copies for the mirror.", state != .standby, labels: labels),
            .flag("mirror_failing", "1 while the mirror retries after a failure.", state == .failing, labels: labels),
            .gauge("mirror_lag_seconds", "For how long the copy has lacked a change.", lagSeconds, labels: labels),
            .gauge("mirror_skipped_keys", "Keys that the mirror cannot copy, or not whole.", skippedCount, labels: labels),
            .counter("mirror_copied", "Objects and versions that this node has copied.", copied, labels: labels),
            .counter("mirror_copied_bytes", "Bytes that this node has copied.", copiedBytes, labels: labels),
            .counter("mirror_deleted", "Deletions that this node has copied.", deleted, labels: labels),
            .counter("mirror_failures", "Failed attempts of the mirror on this node.", failures, labels: labels),
        ]
        for case (let event, let age?) in [("error", lastErrorAgeMs), ("comparison", lastComparisonAgeMs)] {
            let help = "Time since the mirror's last \(event) on this node."
            samples.append(.gauge("mirror_last_\(event)_age_seconds", help, Double(age) / 1000, labels: labels))
        }
        return samples
    }
}
