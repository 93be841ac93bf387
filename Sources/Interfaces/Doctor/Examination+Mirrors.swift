import AdminDocuments

/// The checks of mirrors. Each report has its node's own figures, and only the leader copies.
extension Examination {
    /// Those that apply to this cluster.
    package var checks: [Finding.Check] {
        Finding.Check.allCases.filter { $0 != .mirrors || reports.contains { $0.status.mirrors != nil } }
    }

    mutating func checkMirrors() {
        for report in reports { for mirror in report.status.mirrors ?? [] { check(mirror, on: report.status.nodeId) } }
        for name in Set(reports.flatMap { $0.status.mirrors ?? [] }.map(\.name)).sorted() {
            for own in reports.map(\.status) where own.mirrors?.contains(where: { $0.name == name }) != true {
                // A reader never leads.
                guard own.node(own.nodeId)?.duty != .reader else { continue }
                let leads = own.leaderId == own.nodeId
                let effect = leads ? "and it is the leader, so nothing is copied" : "so copying stops if it becomes the leader"
                add(
                    leads ? .failure : .warning, .mirrors, on: own.nodeId,
                    "Its configuration lacks the mirror \(name), \(effect). Give all nodes the same mirrors.",
                    see: "docs/troubleshooting/background.md#a-mirror-has-stopped")
            }
        }
    }

    /// Whether a finding about a mirror already says that this worker is failing.
    func mirrorExplains(_ worker: WorkerDocument, in own: ClusterStatusDocument) -> Bool {
        worker.state == "failing"
            && (own.mirrors ?? []).contains {
                $0.state == .failing && ["mirrors/\($0.name)", "mirror-comparisons/\($0.name)"].contains(worker.name)
            }
    }

    private mutating func check(_ mirror: MirrorDocument, on node: UInt64) {
        let page = "docs/troubleshooting/background.md#a-mirror-is-failing-or-behind"
        let lag = "\((mirror.lagMs ?? 0) / 60_000) minutes behind"
        if mirror.state == .failing {
            let cause = mirror.lastError.map { " (\($0))" } ?? ""
            add(
                mirror.isFarBehind ? .failure : .warning, .mirrors, on: node,
                "The mirror \(mirror.name) is failing\(mirror.isFarBehind ? " and \(lag)" : "")\(cause). It catches up once you fix the cause.",
                see: page)
        } else if mirror.isFarBehind {
            let advice =
                mirror.state == .comparing
                ? "It is comparing both sides and copying what the target lacks." : "Check the speed of the target."
            add(.warning, .mirrors, on: node, "The mirror \(mirror.name) is \(lag). \(advice)", see: page)
        }
        if mirror.skippedCount > 0 {
            add(
                .warning, .mirrors, on: node,
                "Keys that the mirror \(mirror.name) cannot copy: \(mirror.skippedCount). `rustfs-admin mirror status \(mirror.name)` names them.",
                see: "docs/troubleshooting/background.md#a-mirror-skips-keys")
        }
    }
}
