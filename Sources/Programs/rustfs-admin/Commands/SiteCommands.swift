import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct SiteCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "site", abstract: "Inspect sites, move the voters to another one, and recover from the loss of one.",
        subcommands: [Show.self, Switch.self, Promote.self, Lost.self])

    struct Show: AdminCommand {
        static let configuration = CommandConfiguration(commandName: "status", abstract: "Show each site's nodes and lag.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let all: SiteListDocument = try await document(client, "/sites")
            var table = TextTable([
                ("SITE", .left), ("STATE", .left), ("VOTERS", .left), ("LEARNERS", .left), ("READERS", .left),
                ("SILENT", .left),
                ("LAG", .right), ("ROUND TRIP", .right), ("BODIES MISSING", .right),
            ])
            for site in all.sites {
                let (lag, trip) = (site.lagMs.map { Amount.duration(milliseconds: $0) }, site.roundTripMs.map { "\($0) ms" })
                table.add([
                    site.name, site.state, Amount.nodes(site.voters), Amount.nodes(site.learners), Amount.nodes(site.readers),
                    Amount.nodes(site.silent), Amount.orUnknown(lag), Amount.orUnknown(trip),
                    Amount.orUnknown(site.bodiesMissing),
                ])
            }
            let heading = ["Node \(all.nodeId) answers: \(all.reason ?? "ready")", ""]
            connection.output.show(
                json: AdminJSON.encode(all),
                lines: heading + table.lines + SiteCommands.takeover(all.sites) + SiteCommands.notes(all))
        }
    }

    /// Empty unless the cluster has a spare or a second site.
    static func takeover(_ sites: [SiteDocument]) -> [String] {
        guard sites.count > 1 || sites.contains(where: { !$0.learners.isEmpty }) else { return [] }
        return sites.flatMap { site -> [String] in
            guard let isAble = site.canTakeOver, !site.hasLeader else { return site.lacks ?? [] }
            return ["Site \(site.name) \(isAble ? "can" : "cannot") take over now."] + (site.lacks ?? [])
        }
    }

    static func notes(_ all: SiteListDocument) -> [String] {
        let outgoing = (all.outgoingVoters ?? []).map { "Node \($0) votes only until the current change of voters ends." }
        let rivals = (all.rivalClusters ?? []).map {
            "Warning: cluster \($0) claims one of its nodes, and accepts writes too. See docs/troubleshooting/promotion.md."
        }
        let epochs = [all.epoch.map { "Epoch: \($0)" }, all.supersedingEpoch.map { "Superseded by epoch: \($0)" }]
        return epochs.compactMap { $0 } + outgoing + rivals
    }

    struct Switch: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Move the votes and the leadership to another site, without loss.",
            discussion: "Both sites must be running. The old voters become standbys.")

        @OptionGroup var connection: ConnectionOptions

        @Option(help: ArgumentHelp("The site that takes over.", valueName: "site"))
        var to: String

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try await command(
                client, .POST, "/sites/switch", body: AdminJSON.encode(["to": to]), seconds: seconds(otherwise: 3600),
                sentence: "The voters are now in site \(to).")
        }
    }

    struct Lost: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "List the objects whose bodies were lost in a promotion.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            var lost: LostBodiesDocument = try await document(client, "/sites/lost", secondsDefault: 3600)
            while lost.lostObjects.count < lost.lostObjectCount {
                let path = "/sites/lost?from=\(lost.lostObjects.count)"
                let page: LostBodiesDocument = try await document(client, path, secondsDefault: 3600)
                guard page.lostObjectCount == lost.lostObjectCount, !page.lostObjects.isEmpty else {
                    throw .unknown("The list changed while it was being read, as it does while bodies are healed. Try again.")
                }
                lost.lostObjects += page.lostObjects
            }
            connection.output.show(
                json: AdminJSON.encode(lost), lines: lost.lostBodies == 0 ? ["No body is lost."] : lost.lines)
        }
    }
}

extension SiteDocument {
    fileprivate var state: String {
        if isSilent { return "silent" }
        if !voters.isEmpty { return hasLeader ? "leading" : "voting" }
        return !learners.isEmpty ? "standby" : readers.isEmpty ? "empty" : "reading"
    }
}

extension LostBodiesDocument {
    var lines: [String] {
        var lines = ["Lost bodies: \(lostBodies), in \(Amount.count(lostObjectCount, "object"))"]
        lines += lostObjects.map { "\($0.line), written \(Amount.orUnknown($0.modified))" }
        if lostObjectCount > lostObjects.count { lines.append("Only the first \(lostObjects.count) are listed.") }
        return lines
    }
}
