import AdminDocuments
import ArgumentParser

struct Status: AdminCommand {
    static let configuration = CommandConfiguration(abstract: "Show the cluster as a node sees it, or a single node.")

    @OptionGroup var connection: ConnectionOptions

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        let (bytes, status) = try await client.status(seconds: seconds())
        connection.output.show(json: bytes, lines: Self.lines(status))
    }

    static func lines(_ status: ClusterStatusDocument) -> [String] {
        (status.singleNode == true ? singleNodeLines(status) : clusterLines(status)) + commonLines(status)
    }

    private static func singleNodeLines(_ status: ClusterStatusDocument) -> [String] {
        let (bodies, reason) = (status.bodies, status.reason.map { " (\($0))" } ?? "")
        let check = status.store?.checkedMsAgo.map { "sound, checked \($0 / 60_000) min ago" } ?? "not checked yet"
        let round = bodies.scrub.map { "\(Amount.bytes($0.verifiedBytes)) of \(Amount.bytes($0.totalBytes)) in this round" }
        var lines = [
            "Single node: \(status.state)\(reason), applied \(status.appliedIndex), runs \(Amount.orUnknown(status.programVersion))",
            "",
            "Store: \(status.store?.damage.map { "DAMAGED (\($0))" } ?? check)",
            "Large objects: \(bodies.missing) damaged or missing (\(Amount.bytes(bodies.missingBytes))), \(bodies.unnamed) orphaned",
            "Scrub: \(round ?? "not started")",
        ]
        if bodies.diskFailing == true {
            lines += ["", "The disk of mx_path fails or hangs. See docs/troubleshooting/lose-a-disk.md"]
        }
        if bodies.missing > 0 || status.store?.damage != nil {
            lines += [
                "", "Run `rustfs-admin metadata verify --deep`, and see docs/troubleshooting/damaged-store.md#a-single-node",
            ]
        }
        return lines
    }

    private static func clusterLines(_ status: ClusterStatusDocument) -> [String] {
        var lines = [
            "Cluster \(Amount.orUnknown(status.clusterId)): leader \(status.leaderId.map { "node \($0)" } ?? "none"), term \(status.term), version \(status.version)",
            "Node \(status.nodeId) answers: \(status.isDraining ? "draining" : status.state)\(status.reason.map { " (\($0))" } ?? ""), applied \(status.appliedIndex) of \(status.commitIndex) committed",
        ]
        if let version = status.programVersion { lines[1] += ", runs \(version)" }
        if let operation = status.operation {
            let exchanged = operation.newNode.map { " by node \($0)" } ?? ""
            let change = operation.kind == "set_voters" ? "a change of voters" : "\(operation.kind) node \(operation.node)"
            lines.append("Under way: \(change)\(exchanged), \(operation.step) for \(operation.stepMs) ms")
            if let line = operation.snapshotProgress { lines.append("Node \(operation.newNode ?? operation.node): \(line)") }
        }
        lines.append("")
        let hasPlaces = status.nodes.contains { node in
            (node.site ?? SiteDocument.defaultName) != SiteDocument.defaultName || node.zone != nil || node.duty == .reader
        }
        var columns: [(title: String, alignment: TextTable.Alignment)] = [
            ("ID", .right), ("ADDRESS", .left), ("ROLE", .left), ("STATUS", .left), ("APPLIED", .right), ("LAG", .right),
            ("LAG MS", .right), ("BODIES MISSING", .right),
        ]
        if hasPlaces { columns += [("SITE", .left), ("ZONE", .left), ("DUTY", .left)] }
        var table = TextTable(columns)
        for node in status.nodes {
            let missing = node.bodiesMissing.map { "\($0) (\(Amount.bytes(node.bodiesMissingBytes ?? 0)))" }
            let place: [String] = [node.site ?? "–", node.zone ?? "–", node.duty?.rawValue ?? "–"]
            let cells: [String] = [
                "\(node.id)", node.address, node.role, node.status, Amount.orUnknown(node.appliedIndex),
                Amount.orUnknown(node.lagEntries), Amount.orUnknown(node.lagMs), Amount.orUnknown(missing),
            ]
            table.add(hasPlaces ? cells + place : cells)
        }
        lines += table.lines
        lines += status.nodes.filter { $0.draining == true }.map { "Node \($0.id) is draining." }
        lines += status.nodes.filter { $0.slow == true }.map { "Node \($0.id) is marked as slow." }
        lines += SiteCommands.takeover(status.sites ?? [])
        lines += SiteCommands.notes(SiteListDocument(status))
        let problems = status.nodes.flatMap { node in
            (node.problems ?? []).map { "Node \(node.id), \($0.code): \($0.message)" }
                + (node.connectionError.map { ["Node \(node.id), no connection to \($0)"] } ?? [])
        }
        if !problems.isEmpty { lines += [""] + problems }
        let bodies = status.bodies
        lines += [
            "",
            "Large objects of node \(status.nodeId): \(bodies.missing) missing (\(Amount.bytes(bodies.missingBytes))), \(bodies.unnamed) orphaned, \(bodies.repaired) repaired (\(Amount.bytes(bodies.repairedBytes))), \(bodies.damagedBlocks) blocks damaged, \(bodies.repairedBlocks) of them repaired",
        ]
        if let waiting = bodies.waitingUploads, let sent = bodies.outstandingBytes, let held = bodies.unwrittenBytes,
            waiting > 0 || sent > 0 || held > 0
        {
            lines.append(
                "Large uploads: \(waiting) waiting, \(Amount.bytes(sent)) for other nodes to write, \(Amount.bytes(held)) for this one"
            )
        }
        if let lost = bodies.lost, lost > 0 { lines.append("Large bodies lost in a promotion: \(lost)") }
        if let autopilot = status.autopilot { lines += [""] + autopilot.summary }
        return lines
    }

    private static func commonLines(_ status: ClusterStatusDocument) -> [String] {
        var lines: [String] = []
        if let last = status.lastBackup {
            let age = Amount.duration(milliseconds: min(last.ageSeconds, .max / 1000) * 1000)
            let details = "\(last.created), \(last.differential ? "differential" : "full"), \(Amount.bytes(last.bytes))"
            lines += ["", "Last good backup: \(age) ago (\(details))\(last.isOverdue ? ", OVERDUE" : "")"]
        } else if status.lifecycle != nil {
            // Without `lifecycle`, the node could not read its state.
            lines += ["", "Last good backup: none recorded"]
        }
        if let error = status.snapshotExport?.error { lines += ["", "The last backup on this node has failed: \(error)"] }
        if let disks = status.disks, !disks.isEmpty {
            lines.append("")
            for disk in disks {
                let state = disk.state == .full ? "FULL, " : disk.state == .low ? "almost full, " : ""
                lines.append(
                    "Disk of \(disk.name): \(state)\(Amount.bytes(disk.freeBytes)) of \(Amount.bytes(disk.totalBytes)) free"
                        + disk.inodeRemark)
            }
        }
        if let requests = status.recentRequests, requests.failed > 0 { lines += ["", requests.line] }
        if let outside = status.outside { lines += [""] + outside.lines }
        lines += (status.mirrors ?? []).flatMap { [""] + $0.lines(skippedCountMax: 5) }
        if let lifecycle = status.lifecycle, lifecycle.bucketCount > 0 || lifecycle.paused || lifecycle.clock.inDoubt {
            lines += [""] + lifecycle.lines
        }
        if let quotas = status.quotasNearLimit, !quotas.isEmpty { lines += [""] + quotas.map(\.line) }
        if let accounts = status.accountsNearLimit, !accounts.isEmpty { lines += [""] + accounts.map(\.line) }
        if let count = status.waitingForMemory, count > 0 { lines += ["", "Requests that wait for memory: \(count)"] }
        if let certificates = status.certificates {
            var table = TextTable([("CERTIFICATE", .left), ("STATE", .left), ("EXPIRES", .left), ("SERIAL", .left)])
            for one in certificates { table.add([one.name, one.state.rawValue, one.expires, one.serial]) }
            lines += [""] + table.lines
            lines += certificates.flatMap(\.problems)
        }
        if let counts = status.coordination {
            if counts.leases + counts.expiredLeases > 0 {
                lines += ["", "Leases: \(counts.leases) live, \(counts.expiredLeases) expired"]
            }
            if counts.releasedBodies > 0 { lines += ["", "Released bodies: \(counts.releasedBodies) not acknowledged"] }
            if counts.partTasks > 0 { lines += ["", "Background tasks on parts: \(counts.partTasks)"] }
            if counts.censusRunning { lines += ["", ReleasedCommands.censusNotice] }
        }
        if status.namesHidden == true {
            lines += ["", "Names and details are hidden. Pass --token-file, or use sudo if the node has no token."]
        }
        return lines
    }
}
