import AdminDocuments
import ArgumentParser
import Foundation
import NIOHTTP1
import TextFormats

struct LifecycleCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lifecycle", abstract: "Preview, follow and pause the expiry of objects.",
        discussion: "Set the rules themselves with an S3 client or in the console: see docs/reference/lifecycle.md.",
        subcommands: [Status.self, PreviewLifecycle.self, Pause.self, Resume.self, ConfirmClock.self])

    struct Status: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "Show what the rules have done, and what holds them up.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let status: LifecycleDocument = try await document(client, "/lifecycle")
            connection.output.show(json: AdminJSON.encode(status), lines: status.lines)
        }
    }

    struct Pause: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "Stop applying the rules of all buckets.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try await command(
                client, .POST, "/lifecycle/pause", body: Array("{}".utf8), seconds: seconds(),
                sentence: "Lifecycle is paused. Nothing expires until you run 'rustfs-admin lifecycle resume'.")
        }
    }

    struct Resume: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "Apply the rules again after a pause.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try await command(
                client, .POST, "/lifecycle/resume", body: Array("{}".utf8), seconds: seconds(),
                sentence: "Lifecycle is no longer paused.")
        }
    }

    struct ConfirmClock: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Confirm that the server's clock is right after it has jumped.",
            discussion: "If the clock is in fact ahead, objects expire and retentions end early. That cannot be undone.")

        @OptionGroup var connection: ConnectionOptions

        @Flag(help: "Do not ask for confirmation.")
        var yes = false

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let status: LifecycleDocument = try await document(client, "/lifecycle")
            Console.warn(
                """
                The server's time:             \(status.clock.time)
                This machine's time:           \(ISODate.text(secondsFromNow: 0))
                Expiry and retentions follow:  \(Amount.orUnknown(status.clock.trusted))
                """)
            try Console.confirm(
                "Everything that is due by the server's time will expire or be unlocked. Is that time right?", isGiven: yes)
            try await command(
                client, .POST, "/lifecycle/confirm-clock", body: AdminJSON.encode(["time": status.clock.time]),
                seconds: seconds(),
                sentence: "Expiry and retentions now follow the server's clock.")
        }
    }
}

extension LifecycleDocument {
    var lines: [String] {
        var lines = [
            "Lifecycle\(paused ? " is paused" : ""): \(Amount.count(bucketCount, "bucket")) with rules, \(pendingCount) pending",
            "Expired so far: \(totals.text)",
        ]
        if let sparedCount {
            lines.append(
                "Kept because the newer version was unreadable: \(sparedCount), counted in each pass. See this node's log.")
        }
        if !enabled {
            lines.append(
                "lifecycle.enabled is false on this node, so nothing expires\(inCharge ? "" : " while it is the leader").")
        }
        if daySeconds != 86_400 {
            lines.append("A day lasts \(Amount.count(daySeconds, "second")) on this node (lifecycle.day_seconds).")
        }
        if clock.trusted == nil { lines.append("This node does not know the clocks of a majority, which expiry needs.") }
        if clock.inDoubt {
            lines += [
                "The clock is in doubt: the server's time is \(clock.time), and the last stored time is \(Amount.orUnknown(clock.mark)).",
                "Expiry and retentions follow \(Amount.orUnknown(clock.trusted)). Fix the clock or, if it is right, run 'rustfs-admin lifecycle confirm-clock'.",
                "After a stop of up to seven days, they catch up by themselves an hour after the start.",
            ]
        }
        guard let buckets, !buckets.isEmpty else { return lines }
        var table = TextTable([
            ("BUCKET", .left), ("OBJECTS", .right), ("NONCURRENT", .right), ("MARKERS", .right), ("UPLOADS", .right),
            ("FREED", .right), ("LAST FINISHED", .left), ("PASS", .left),
        ])
        for bucket in buckets {
            let totals = bucket.totals
            table.add([
                bucket.bucket, "\(totals.objects)", "\(totals.noncurrentVersions)", "\(totals.deleteMarkers)",
                "\(totals.uploads)",
                Amount.bytes(totals.bytes), Amount.orUnknown(bucket.finished), bucket.pass,
            ])
        }
        return lines + [""] + table.lines
    }
}

extension LifecycleDocument.Bucket {
    var pass: String {
        switch state {
        case .due, .done: state.rawValue
        case .running: "at \(key ?? "")"
        case .skipped: "skipped (read-through)"
        }
    }
}

extension LifecycleDocument.Totals {
    var text: String {
        let kinds = [
            (objects, "object"), (noncurrentVersions, "noncurrent version"), (deleteMarkers, "delete marker"),
            (uploads, "upload"),
        ]
        let counts = kinds.filter { $0.0 > 0 }.map { Amount.count($0.0, $0.1) }
        return counts.isEmpty ? "nothing" : "\(counts.joined(separator: ", ")), freeing \(Amount.bytes(bytes))"
    }
}
