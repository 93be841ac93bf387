import AdminDocuments

/// The checks of the cluster as a whole.
extension Examination {
    /// The leader knows most, and the node that was asked may be the one that is behind.
    private var view: ClusterStatusDocument {
        reports.map(\.status).first { $0.leaderId == $0.nodeId && $0.term >= status.term && $0.clusterId == status.clusterId }
            ?? status
    }

    var lacksLeader: Bool { status.singleNode != true && view.leaderId == nil }

    mutating func checkQuorum() {
        if lacksLeader {
            add(
                .failure, .health, "No leader is known. Start a majority of the voters, and check that they reach each other.",
                see: "docs/troubleshooting/lose-the-quorum.md")
        }
        if view.rivalClusters != nil {
            add(
                .failure, .health, "A rival cluster accepts writes too. Keep one, and stop the nodes of the other.",
                see: "docs/troubleshooting/promotion.md#if-both-sites-were-promoted")
        }
        if let count = view.bodies.lost, count > 0 {
            add(
                .failure, .health, "Large bodies lost in a promotion: \(count). Run `rustfs-admin site lost`.",
                see: "docs/troubleshooting/lost-bodies.md")
        }
    }

    mutating func checkMembers() {
        let unexamined = unexamined
        for node in view.nodes {
            // The quorum does not depend on learners.
            let severity: Finding.Severity =
                node.role == "learner" && !node.isAlive || node.status == "lagging" ? .warning : .failure
            // A node's own report says more about these.
            let covered =
                unexamined.contains(node.id)
                ? [] : ["disk_full", "no_room_to_restore", "master_key_missing", "stopped", "store_damaged"]
            for problem in node.problems ?? [] where !covered.contains(problem.code) {
                if problem.code == "no_leader", lacksLeader { continue }
                let checks: [String: Finding.Check] = ["disk_full": .space, "clock_off": .clocks, "master_key_missing": .keys]
                let isAboutContact = ["silent", "behind"].contains(problem.code)
                add(
                    isAboutContact ? severity : .failure, checks[problem.code] ?? .health, on: node.id, problem.message,
                    see: "docs/troubleshooting/nodes.md#a-member-is-not-healthy")
            }
            if node.problems == nil, node.status != "healthy" {
                add(
                    severity, .health, on: node.id, "Its status is \(node.status). Check its log.",
                    see: "docs/troubleshooting/nodes.md")
            }
            if let error = node.connectionError, !node.isAlive {
                add(.note, .health, on: node.id, "There is no connection to \(error)", see: "docs/troubleshooting/nodes.md")
            }
            if node.slow == true {
                add(
                    .warning, .health, on: node.id, "It is marked as slow. Check its disk and processor.",
                    see: "docs/reference/balance.md#slow-leaders")
            }
            if node.draining == true {
                add(
                    .note, .health, on: node.id, "It is draining. End that with `rustfs-admin metadata drain --undo`.",
                    see: "docs/reference/balance.md#draining")
            }
            for lack in node.lacks ?? [] where ["leader_key", "object_key"].contains(lack.code) {
                add(.failure, .keys, "\(lack.message) Give it the keys of the other nodes.", see: "docs/reference/takeover.md")
            }
        }
        for id in unexamined where view.node(id)?.isAlive != false {
            // A report needs a new connection, while the member's health rests on those that are open.
            add(
                .warning, .health, on: id,
                "It sent no report, so only its status was checked. New connections to it may be failing. "
                    + "Check its log, firewalls and peer certificates before any restart.",
                see: "docs/reference/doctor.md#nodes-that-send-no-report")
        }
    }

    mutating func checkRedundancy() {
        guard view.leaderId != nil else { return }
        if view.nodes.count(where: \.isVoter) < 3 {
            add(
                .warning, .health, "With fewer than three voters, one failure stops the cluster. Add nodes.",
                see: "docs/reference/change-size.md")
        }
        for site in view.sites ?? [] where site.canTakeOver == false {
            add(
                .warning, .health, "Site \(site.name) cannot take over. Run `rustfs-admin site status`.",
                see: "docs/reference/takeover.md")
        }
        if view.autopilot?.planMet == false {
            add(
                .warning, .health, "The voters differ from the plan. Run `rustfs-admin autopilot status`.",
                see: "docs/reference/autopilot.md")
        }
    }

    mutating func checkBackup() {
        let page = "docs/guide/backup.md#schedule-backups"
        if let backup = view.lastBackup {
            guard backup.isOverdue else { return }
            add(
                .failure, .backup,
                "The last good backup is \(backup.ageSeconds / 3600) hours old. Check the job that makes backups.", see: page)
        } else if view.lifecycle == nil {
            add(
                .warning, .backup, "The last backup is unknown, because the state cannot be read. Check it yourself.", see: page
            )
        } else {
            add(.warning, .backup, "No good backup has been recorded. Schedule backups.", see: page)
        }
    }
}
