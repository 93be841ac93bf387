import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct AutopilotCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "autopilot", abstract: "Let the cluster replace dead voters, and let new nodes join with a token.",
        subcommands: [Change.self, Show.self, Pause.self, Resume.self, Off.self, Token.self, Tokens.self, RevokeToken.self])

    struct Change: AdminCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Set or change the plan, which turns the autopilot on.",
            discussion:
                "The first plan needs --voters. An option that you omit keeps its value, which `autopilot status` shows. Durations look like 30s, 10m, 72h or 30d."
        )

        @OptionGroup var connection: ConnectionOptions

        @Option(
            help: ArgumentHelp(
                "Voters per site, like east=2,west=2,north=1, or a number if there are no sites.", valueName: "counts"))
        var voters: String?

        @Option(
            help: ArgumentHelp(
                "Where the leader should be, in order of preference, like east,west, or any.", valueName: "sites"))
        var leaderSites: String?

        @Option(
            help: DurationArgument.help("Replace a voter that has been silent this long."),
            transform: DurationArgument.milliseconds)
        var replaceAfter: UInt64?

        @Option(
            help: DurationArgument.help("Remove a spare or standby that has been silent this long."),
            transform: DurationArgument.milliseconds)
        var reapAfter: UInt64?

        @Option(
            help: DurationArgument.help("Remove a reader that has been silent this long."),
            transform: DurationArgument.milliseconds)
        var reapReadersAfter: UInt64?

        @Option(
            help: DurationArgument.help("How long a spare must be healthy before it may vote."),
            transform: DurationArgument.milliseconds)
        var stableAfter: UInt64?

        @Option(
            help: DurationArgument.help("The minimum time between two replacements."), transform: DurationArgument.milliseconds)
        var replaceEvery: UInt64?

        @Option(
            help: DurationArgument.help("Move the leadership from a node that has been slow this long."),
            transform: DurationArgument.milliseconds)
        var slowAfter: UInt64?

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            var plan = PlanDocument()
            if let voters { plan.voters = try Self.counts(voters) }
            if let leaderSites { plan.leaderSites = leaderSites == "any" ? [] : leaderSites.listItems }
            (plan.replaceAfterMs, plan.reapAfterMs, plan.reapReadersAfterMs) = (replaceAfter, reapAfter, reapReadersAfter)
            (plan.stableAfterMs, plan.replaceEveryMs, plan.slowAfterMs) = (stableAfter, replaceEvery, slowAfter)
            guard plan != PlanDocument() else { throw .usage("Specify --voters or another part of the plan; see --help.") }
            try await command(
                client, .POST, "/autopilot/plan", body: AdminJSON.encode(plan), seconds: seconds(),
                sentence: "The plan is set. `rustfs-admin autopilot status` shows the next step.")
        }

        private static func counts(_ text: String) throws(AdminFailure) -> [String: Int] {
            if let count = UInt16(text) { return [SiteDocument.defaultName: Int(count)] }
            var counts: [String: Int] = [:]
            for item in text.listItems {
                let parts = item.split(separator: "=", omittingEmptySubsequences: false)
                guard parts.count == 2, let count = UInt16(parts[1]) else {
                    throw .usage("'\(item)' in --voters is not a site with a count, like east=3.")
                }
                guard counts.updateValue(Int(count), forKey: String(parts[0])) == nil else {
                    throw .usage("--voters names the site '\(parts[0])' twice.")
                }
            }
            return counts
        }
    }

    struct Show: AdminCommand {
        static let configuration = CommandConfiguration(
            commandName: "status", abstract: "Show the plan, the next step and the latest decisions.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let autopilot: AutopilotDocument = try await document(client, "/autopilot")
            var lines = autopilot.summary
            let spares = autopilot.spares.isEmpty ? "none" : Amount.nodes(autopilot.spares)
            if let plan = autopilot.plan { lines += ["Ids of healthy spares: \(spares)", ""] + Self.lines(plan) }
            var table = TextTable([("TIME", .left), ("DECISION", .left)])
            for decision in autopilot.decisions { table.add([decision.time, decision.text]) }
            if !table.rows.isEmpty { lines += [""] + table.lines }
            connection.output.show(json: AdminJSON.encode(autopilot), lines: lines)
        }

        private static func lines(_ plan: PlanDocument) -> [String] {
            let (voters, leaders) = (plan.voters ?? [:], plan.leaderSites ?? [])
            var table = TextTable([("PLAN", .left), ("VALUE", .left)])
            table.add(["--voters", voters.map { "\($0.key)=\($0.value)" }.sorted().joined(separator: ",")])
            table.add(["--leader-sites", leaders.isEmpty ? "any" : leaders.joined(separator: ",")])
            let waits: [(String, UInt64?)] = [
                ("--replace-after", plan.replaceAfterMs), ("--replace-every", plan.replaceEveryMs),
                ("--stable-after", plan.stableAfterMs), ("--reap-after", plan.reapAfterMs),
                ("--reap-readers-after", plan.reapReadersAfterMs), ("--slow-after", plan.slowAfterMs),
            ]
            for case (let name, let wait?) in waits { table.add([name, DurationArgument.text(wait)]) }
            return table.lines
        }
    }

    struct Pause: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "Keep the autopilot from taking further steps.")

        @OptionGroup var connection: ConnectionOptions

        @Option(
            name: .customLong("for"), help: DurationArgument.help("Resume after this long. (default: not by itself)"),
            transform: DurationArgument.milliseconds)
        var length: UInt64?

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let body: [String: UInt64] = length.map { ["for_ms": $0] } ?? [:]
            let end = length.map { "for \(DurationArgument.text($0))" } ?? "until you run `rustfs-admin autopilot resume`"
            try await command(
                client, .POST, "/autopilot/pause", body: AdminJSON.encode(body), seconds: seconds(),
                sentence: "The autopilot is paused \(end).")
        }
    }

    struct Resume: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "End a pause.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try await command(
                client, .POST, "/autopilot/resume", body: Array("{}".utf8), seconds: seconds(),
                sentence: "The autopilot is no longer paused.")
        }
    }

    struct Off: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "Delete the plan. Members and join tokens stay as they are.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try await command(
                client, .POST, "/autopilot/off", body: Array("{}".utf8), seconds: seconds(), sentence: "The autopilot is off.")
        }
    }
}

extension AutopilotDocument {
    var summary: [String] {
        let end = pausedUntil.map { " until \($0)" } ?? ""
        let outcome = planMet == false ? ", the plan is not met" : ""
        return ["Autopilot: \(state.rawValue)\(end)\(outcome)", next]
    }
}
