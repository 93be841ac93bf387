import AdminDocuments

/// The checks of what one node says about itself.
extension Examination {
    /// Members compare their clocks much more closely, but that needs a quorum, and misses an error that all of them share.
    private static let clockDifferenceSecondsMax: UInt64 = 30

    mutating func checkService(_ own: ClusterStatusDocument) {
        let id = own.nodeId
        if let reason = own.reason, !(lacksLeader && own.state == "recovering") {
            add(
                .failure, .health, on: id, "It is not serving requests: \(reason). Check its log.",
                see: "docs/reference/monitoring.md#health-checks-and-status")
        }
        if let requests = own.recentRequests, requests.isAlarming {
            add(
                .warning, .health, on: id, "\(requests.line) Its log has the causes.",
                see: "docs/troubleshooting/requests.md#server-errors")
        }
        // Early releases report neither.
        if own.lifecycle == nil, own.programVersion != nil, own.reason == nil {
            add(
                .warning, .health, on: id,
                "It was slow to read its state, so outside stores, quotas and lifecycle were not checked. Run the doctor again.",
                see: "docs/reference/doctor.md#nodes-that-send-no-report")
        }
        if own.lifecycle?.paused == true {
            add(
                .warning, .workers, "Lifecycle is paused, so nothing expires. Run `rustfs-admin lifecycle resume`.",
                see: "docs/troubleshooting/expiry.md#a-rule-was-a-mistake")
        }
        if own.lifecycle?.clock.inDoubt == true {
            add(
                .warning, .clocks, on: id, "A clock has jumped, so expiry is held back. Run `rustfs-admin lifecycle status`.",
                see: "docs/troubleshooting/expiry.md#a-clock-is-wrong")
        }
    }

    mutating func checkData(_ own: ClusterStatusDocument) {
        let id = own.nodeId
        if own.bodies.diskFailing == true {
            add(
                .failure, .health, on: id, "It cannot read or write large objects. Check the disk of mx_path.",
                see: "docs/troubleshooting/lose-a-disk.md#the-disk-of-mx_path-fails-or-hangs")
        }
        if own.store?.damage != nil || own.singleNode == true && own.bodies.missing > 0 {
            add(
                .failure, .health, on: id, "Its data is damaged. Run `rustfs-admin metadata verify --deep`.",
                see: "docs/troubleshooting/damaged-store.md")
        } else if own.bodies.missing > 0 {
            add(
                .note, .health, on: id,
                "Large bodies still to fetch: \(own.bodies.missing). Check its log if that does not fall.",
                see: "docs/troubleshooting/damaged-store.md#a-damaged-body")
        }
        if own.bodies.damagedBlocks > 0 {
            add(
                .warning, .health, on: id, "It has found damaged blocks. Check its disk.",
                see: "docs/troubleshooting/damaged-store.md#a-damaged-body")
        }
        if let count = own.bodies.held, count > 0 {
            add(
                .warning, .health, on: id, "It holds back many orphaned bodies. Check whether objects are missing.",
                see: "docs/troubleshooting/lose-a-disk.md#orphaned-bodies-are-held-back")
        }
        for store in own.outside?.stores ?? [] {
            if let problem = store.problem {
                add(
                    store.needed ? .failure : .warning, .health, on: id,
                    "It cannot use an outside store (\(problem)). Run `rustfs-admin store check \(store.name)`.",
                    see: "docs/troubleshooting/outside-store.md#a-store-is-failing")
            }
            if let scrub = store.scrub, scrub.missing > 0 || scrub.damaged > 0 {
                add(
                    .failure, .health, "An outside store has lost data. Run `rustfs-admin store scrub \(store.name)`.",
                    see: "docs/troubleshooting/outside-store.md#segments-are-missing-or-damaged")
            }
            if let problem = store.collectorProblem {
                add(
                    .warning, .space, "Space in the outside store \(store.name) is not freed: \(problem)",
                    see: "docs/troubleshooting/free-space.md#an-outside-store-frees-no-space")
            }
        }
    }

    mutating func checkSupplies(_ own: ClusterStatusDocument) {
        let restoreWait = own.node(own.nodeId)?.problems?.first { $0.code == "no_room_to_restore" }
        if let restoreWait {
            add(.failure, .space, on: own.nodeId, restoreWait.message, see: "docs/reference/backup.md#room-for-a-restore")
        }
        for disk in own.disks ?? [] where disk.state != .ok && restoreWait == nil {
            let isFull = disk.state == .full
            let figures = "\(disk.freeBytes >> 20) MiB free, \(disk.requiredBytes >> 20) MiB required\(disk.inodeRemark)"
            add(
                isFull ? .failure : .warning, .space, on: own.nodeId,
                "The disk of \(disk.name) is \(isFull ? "full" : "almost full") (\(figures)). Delete objects, or add space.",
                see: "docs/troubleshooting/free-space.md")
        }
        if own.quotasNearLimit?.isEmpty == false || own.accountsNearLimit?.isEmpty == false {
            add(
                .warning, .space, "A bucket or an account is near a limit. `rustfs-admin metadata status` names it.",
                see: "docs/troubleshooting/free-space.md#a-quota-is-nearly-full")
        }
        for certificate in own.certificates ?? [] {
            for problem in certificate.problems {
                add(
                    certificate.state == .expired ? .failure : .warning, .certificates, on: own.nodeId, problem,
                    see: "docs/reference/certificates.md")
            }
        }
    }

    mutating func check(_ report: DiagnosisDocument.Report) {
        let id = report.status.nodeId
        for worker in report.workers
        where ["stuck", "failing"].contains(worker.state) && !mirrorExplains(worker, in: report.status) {
            let cause = worker.lastError.map { " (\($0))" } ?? ""
            add(
                worker.state == "stuck" ? .failure : .warning, .workers, on: id,
                "The worker \(worker.name) is \(worker.state)\(cause). Check the node's log.",
                see: "docs/troubleshooting/background.md#a-worker-is-stuck")
        }
        for worker in report.workers where worker.state == "failed" {
            add(
                .failure, .workers, on: id,
                "The worker \(worker.name) has failed (\(worker.lastError ?? "see the log")). Fix the cause, and restart the node.",
                see: "docs/troubleshooting/background.md#a-worker-has-failed")
        }
        let isAhead = report.timeMs > period.upperBound
        let seconds =
            (isAhead ? report.timeMs - period.upperBound : period.lowerBound - min(period.lowerBound, report.timeMs)) / 1000
        if seconds > Self.clockDifferenceSecondsMax {
            add(
                .warning, .clocks, on: id,
                "Its clock is \(seconds) s \(isAhead ? "ahead of" : "behind") this machine's. Check the time synchronization of both.",
                see: "docs/troubleshooting/expiry.md#a-clock-is-wrong")
        }
        if report.masterKeyMissing {
            add(
                .failure, .keys, on: id, "It lacks the master key, so it rejects all users. Check encryption.master_key_file.",
                see: "docs/troubleshooting/keys.md#users-are-rejected")
        }
        for problem in report.keyProblems {
            add(.failure, .keys, on: id, problem, see: "docs/troubleshooting/keys.md#encrypted-objects-cannot-be-read")
        }
        for weakness in report.weaknesses {
            add(
                weakness.code == "credentials" ? .failure : .warning, weakness.code == "encryption" ? .settings : .credentials,
                on: id, weakness.message, see: "docs/reference/harden.md#\(weakness.code)")
        }
    }
}
