import AdminDocuments
import ArgumentParser

struct Promote: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Make the surviving nodes a new cluster, after the loss of a site or of the quorum.",
        discussion:
            "Send it to one of the survivors. Without --accept-loss it only shows what would be lost. If it is interrupted, run it again."
    )

    private static let reportInterval = Duration.seconds(10)

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The ids of the nodes that form the new cluster, like 4,5,6.", valueName: "ids"))
    var survivors: String

    @Flag(help: "Promote them, and give up whatever only the other nodes have. This cannot be undone.")
    var acceptLoss = false

    @Flag(help: "Go on although an outside store cannot be used. Only if the other nodes are stopped for good.")
    var withoutClaim = false

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        let ids = survivors.listItems.compactMap { NodeNumber(argument: $0)?.rawValue }
        guard ids.count == survivors.listItems.count else {
            throw .usage("--survivors takes node ids with commas, like 4,5,6.")
        }
        let request = PromotionRequest(survivors: ids, acceptLoss: acceptLoss, withoutClaim: withoutClaim)
        let result = try await outcome(of: request, client)
        let ending =
            switch result.stage {
            case .preview where result.lostBodies == nil:
                "Nothing was changed. The loss is unknown, because the survivors have set their metadata aside. With --accept-loss, they take it back and are promoted without a further preview."
            case .preview: "Nothing was changed. Take clients away from the other nodes, then repeat this with --accept-loss."
            case .underWay: "This promotion has already begun. Repeat this with --accept-loss to finish it."
            case .done:
                "Promoted: the survivors are now cluster \(Amount.orUnknown(result.clusterId)). The other nodes must rejoin it."
            }
        connection.output.show(json: AdminJSON.encode(result), lines: [ending])
    }

    /// The survivors restart on the way, so once the promotion may have begun, silence is no reason to give up. A refusal is: a
    /// command that outlasted it would promote at the next outage.
    /// - Returns: the last answer that describes the loss, with the stage and cluster of the very last.
    private func outcome(of request: PromotionRequest, _ client: AdminClient) async throws(AdminFailure) -> PromotionDocument {
        let end = ContinuousClock.now + .seconds(seconds(otherwise: 3600))
        var known: PromotionDocument?
        var (mayHaveBegun, obstacle) = (false, "")
        var reportAt = ContinuousClock.now + Self.reportInterval
        repeat {
            do throws(AdminFailure) {
                let answer: PromotionDocument = try await document(
                    client, "/sites/promote", posting: AdminJSON.encode(request), secondsDefault: 3600)
                if connection.output == .table { for line in Self.lines(answer) { Console.write(line) } }
                var result = answer.lostBodies == nil ? known ?? answer : answer
                (result.stage, result.promoted, result.clusterId) = (answer.stage, answer.promoted, answer.clusterId)
                if !acceptLoss || answer.promoted { return result }
                (known, mayHaveBegun, obstacle) = (result, true, "The survivors are restarting and catching up.")
            } catch {
                guard acceptLoss else { throw error }
                switch error {
                case .unknown: mayHaveBegun = true
                case .unavailable where mayHaveBegun: break
                case .answered(409, let refusal)
                where refusal.code == "Busy" || mayHaveBegun && refusal.code == "NodeUnreachable":
                    break
                default: throw error
                }
                obstacle = (mayHaveBegun ? "The survivors restart on the way, so this may pass. " : "") + error.message
            }
            // Restarts pass in silence. What lasts longer may need the operator.
            if .now > reportAt {
                Console.warn("Waiting: \(obstacle)")
                reportAt = .now + Self.reportInterval
            }
            try? await Task.sleep(for: .milliseconds(250))
        } while ContinuousClock.now < end
        throw .unknown("The promotion did not finish in time. Run the same command again to continue. \(obstacle)")
    }

    private static func lines(_ promotion: PromotionDocument) -> [String] {
        guard let count = promotion.lostBodies else { return [] }
        let contact = promotion.sinceLastContactMs.map {
            "\(Amount.duration(milliseconds: $0)) ago, at \(Amount.orUnknown(promotion.lastContactTime))"
        }
        var lines = [
            "Survivors: \(Amount.nodes(promotion.survivors)). Node \(promotion.founder) has the newest log.",
            "Last entry: \(promotion.lastIndex)\(promotion.lastEntryTime.map { ", written \($0)" } ?? "")",
            "Last contact with a leader: \(contact ?? "unknown")",
            "Last known lag: \(promotion.lagMs.map { Amount.duration(milliseconds: $0) + " at that contact" } ?? "unknown")",
        ]
        if let index = promotion.skippedRestore {
            lines.append("The restore at entry \(index) and all later writes are lost, because no survivor has its file.")
        } else if promotion.keepsAcknowledgedWrites {
            lines.append("No acknowledged strong write is lost, because every quorum included a survivor.")
        } else {
            lines.append("Writes after that entry are lost, even if they were acknowledged.")
        }
        if !promotion.excluded.isEmpty {
            lines.append("Running, but not among the survivors: \(Amount.nodes(promotion.excluded)). They will stop serving.")
            lines.append("Name them too: they may have writes or bodies that the survivors lack.")
        }
        lines += (promotion.warnings ?? []).map { "Warning: \($0)" }
        let lost = LostBodiesDocument(
            lostBodies: count, lostObjectCount: promotion.lostObjectCount ?? 0, lostObjects: promotion.lostObjects)
        lines += count == 0 ? ["The survivors have all large bodies."] : lost.lines
        if let conditions = promotion.conditions { lines += ["Conditions:"] + conditions.map { "- \($0)" } }
        return lines
    }
}
