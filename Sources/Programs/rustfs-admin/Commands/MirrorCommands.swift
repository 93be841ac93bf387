import AdminDocuments
import ArgumentParser
import TextFormats

struct MirrorCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mirror", abstract: "Check the live copies of buckets in other S3 servers.",
        subcommands: [Show.self, Compare.self])

    struct Show: AdminCommand {
        static let configuration = CommandConfiguration(
            commandName: "status", abstract: "Show each mirror's lag, last error and skipped keys.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "Show only this mirror.")
        var name: String?

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            var list: MirrorListDocument = try await document(client, "/mirrors")
            if let name {
                let names = list.mirrors.isEmpty ? "none" : list.mirrors.map(\.name).joined(separator: ", ")
                list.mirrors.removeAll { $0.name != name }
                guard !list.mirrors.isEmpty else {
                    let message = "The cluster has no mirror '\(name)'; it has \(names)."
                    throw .answered(status: 404, AdminErrorDocument(code: "NoSuchMirror", message: message))
                }
            }
            let lines = list.mirrors.flatMap { [""] + $0.lines(skippedCountMax: .max) }.dropFirst()
            connection.output.show(
                json: AdminJSON.encode(list),
                lines: lines.isEmpty ? ["No mirror is configured. See docs/reference/mirrors.md."] : Array(lines))
        }
    }

    struct Compare: AdminCommand {
        private struct Summary: Encodable {
            var compared = 0, different = 0, extra = 0, changing = 0
            var settled = true

            var lines: [String] {
                let verdict =
                    different == 0 ? "The target has everything." : "THE COPY DIFFERS in \(Amount.count(different, "key"))."
                var lines = ["Compared \(Amount.count(compared, "key")). \(verdict)"]
                if compared == 0 { lines = ["This cluster has no key in the mirror's bucket and prefix."] }
                if extra > 0 { lines.append("Objects that only the target has: \(extra). The mirror leaves them alone.") }
                if changing > 0 { lines.append("Keys that were being written, and are left out: \(changing).") }
                if !settled {
                    lines.append(
                        "The mirror has not caught up, so it may still copy some of these: see `rustfs-admin mirror status`.")
                }
                return lines
            }
        }

        static let configuration = CommandConfiguration(
            abstract: "Compare the content, metadata and tags of both sides of a mirror, without changing anything.",
            discussion: """
                The exit code is 0 if the target has everything, 1 if it does not, and 2 if the comparison could not be finished. \
                Objects that only the target has are listed, but are no failure. With --output json, each difference is one \
                line, and the last line is the summary. --timeout applies to each request, of about 1,000 keys.
                """)

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The name of the mirror.")
        var name: String

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            guard !name.isEmpty, name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }) else {
                throw .usage("'\(name)' is not the name of a mirror.")
            }
            var (summary, after) = (Summary(), String?.none)
            repeat {
                let page = try await stretch(after: after, client)
                for difference in page.differences {
                    connection.output.show(json: AdminJSON.encode(difference), lines: [difference.line])
                    if difference.isExtra { summary.extra += 1 } else { summary.different += 1 }
                }
                summary.compared += page.compared
                summary.changing += page.changing
                (summary.settled, after) = (summary.settled && page.settled, page.next)
                Console.redraw("\(summary.compared) compared, \(summary.different) different")
            } while after != nil
            connection.output.show(json: AdminJSON.encode(summary), lines: summary.lines)
            if summary.different > 0 { throw .verdict(.refused) }
        }

        private func stretch(after: String?, _ client: AdminClient) async throws(AdminFailure) -> MirrorComparisonDocument {
            let body = AdminJSON.encode(after.map { ["after": $0] } ?? [:])
            // The node may have to read a large encrypted object from both sides.
            do { return try await document(client, "/mirrors/\(name)/compare", posting: body, secondsDefault: 86_400) } catch {
                Console.redraw("")
                guard case .answered(_, let refusal) = error, refusal.code == MirrorComparisonDocument.failureCode else {
                    throw error
                }
                throw .unknown(refusal.message.printable)
            }
        }
    }
}

extension MirrorComparisonDocument.Difference {
    fileprivate var line: String {
        let padding = String(repeating: " ", count: max(1, 10 - kind.count))
        return "\(kind)\(padding)\(key)\(reason.map { " (\($0))" } ?? "")".printable
    }
}

extension MirrorDocument {
    /// - Parameter skippedCountMax: how many skipped keys are named.
    func lines(skippedCountMax: Int) -> [String] {
        func ago(_ age: UInt64) -> String { "\(Amount.duration(milliseconds: age)) ago" }
        let caughtUp = skippedCount == 0 ? "up to date" : "up to date except for the skipped keys"
        let behind = lagMs == 0 ? caughtUp : "\(Amount.duration(milliseconds: lagMs ?? 0)) behind"
        let condition =
            switch state {
            case .following, .comparing: "\(state.rawValue), \(behind)"
            case .failing: lagMs == 0 ? "FAILING" : "FAILING, \(behind)"
            case .stopped: "STOPPED, because the leader's configuration lacks it"
            case .standby: "no figures, because no leader has reported any"
            }
        var details: [String] = []
        if let route {
            let deletions = route.copyDeletions ? "with" : "without"
            details.append("From \(route.bucket)/\(route.prefix) to \(route.toBucket) at \(route.url), \(deletions) deletions")
        }
        if lagMs != nil {
            let deletions = deleted > 0 ? " and \(Amount.count(deleted, "deletion"))" : ""
            details.append(
                "Copied by this leader: \(Amount.count(copied, "object")) (\(Amount.bytes(copiedBytes)))\(deletions)")
        }
        if state == .comparing { details.append("Comparing both sides: \(Amount.count(compared, "key")) so far") }
        if let age = lastComparisonAgeMs {
            details.append("Last comparison: \(ago(age)), \(Amount.count(extra ?? 0, "object")) only at the target")
        }
        if let age = lastErrorAgeMs { details.append("Last error: \(ago(age))\(lastError.map { ": \($0)" } ?? "")") }
        if skippedCount > 0 {
            let named = skipped.prefix(skippedCountMax)
            details.append("Skipped: \(Amount.count(skippedCount, "key"))")
            details += named.map { "  \($0.key): \($0.reason)" }
            if !named.isEmpty, named.count < skippedCount {
                let command = named.count < skipped.count ? "status" : "compare"
                details.append("  … and \(skippedCount - named.count) more: see `rustfs-admin mirror \(command) \(name)`.")
            }
        }
        return (["Mirror \(name): \(condition)"] + details.map { "  \($0)" }).map(\.printable)
    }
}
