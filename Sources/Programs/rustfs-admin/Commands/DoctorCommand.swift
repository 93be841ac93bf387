import AdminDocuments
import ArgumentParser
import Doctor
import Foundation
import NIOHTTP1
import TextFormats

struct DoctorCommand: AdminCommand {
    private struct Outcome: Encodable {
        var findings: [Finding]
        var examined: [UInt64]
        var unexamined: [UInt64]
        var adminVersion = Version.ofBuild
        /// Only in a bundle.
        var reports: [DiagnosisDocument.Report]?
    }

    static let configuration = CommandConfiguration(
        commandName: "doctor", abstract: "Check all nodes, and say what to do about each problem.",
        discussion:
            "It changes nothing and needs no quorum. The exit code is 1 if a check fails, and 0 if there are only warnings.")

    @OptionGroup var connection: ConnectionOptions

    @Option(
        defaultAsFlag: "rustfs-doctor.json", parsing: .next,
        help: ArgumentHelp(
            "Also write the findings and the nodes' reports, without secrets, to a new file, or to standard output with -.",
            valueName: "file"))
    var bundle: String?

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        func now() -> UInt64 { UInt64(max(0, Date().timeIntervalSince1970 * 1000)) }
        let start = now()
        let (status, reports) = try await gather(client)
        let examination = Examination(status: status, reports: reports, period: start...max(start, now()))
        var outcome = Outcome(
            findings: examination.findings, examined: reports.map(\.status.nodeId).sorted(), unexamined: examination.unexamined)
        if bundle != "-" { connection.output.show(json: AdminJSON.encode(outcome), lines: lines(outcome, examination.checks)) }
        if let bundle {
            outcome.reports = reports
            try save(AdminJSON.encode(outcome, isPretty: true), to: bundle)
        }
        if outcome.findings.contains(where: { $0.severity == .failure }) { throw .verdict(.refused) }
    }

    private func gather(_ client: AdminClient) async throws(AdminFailure) -> (ClusterStatusDocument, [DiagnosisDocument.Report])
    {
        var reasons: [(endpoint: String, reason: String)] = []
        for endpoint in client.endpoints {
            let node = AdminClient(endpoints: [endpoint], token: client.token, tls: client.tls)
            do throws(AdminFailure) {
                let found: DiagnosisDocument = try await document(node, "/diagnosis?timeout_ms=\(seconds() * 1000)")
                guard let own = found.reports.first else { throw AdminFailure.badAnswer("\(endpoint) sent no report.") }
                return (own.status, found.reports)
            } catch {
                guard case .unavailable(let more) = error else { throw error }
                reasons += more
            }
        }
        throw .unavailable(reasons)
    }

    private func lines(_ outcome: Outcome, _ checks: [Finding.Check]) -> [String] {
        var table = TextTable([("CHECK", .left), ("RESULT", .left)])
        let clean = outcome.unexamined.isEmpty ? "ok" : "ok on \(Examination.naming(outcome.examined))"
        for check in checks {
            table.add([
                check.rawValue,
                outcome.findings.first { $0.check == check && $0.severity != .note }?.severity.rawValue ?? clean,
            ])
        }
        var lines = table.lines
        for finding in outcome.findings {
            let nodes = finding.nodes.isEmpty ? "" : ", \(Examination.naming(finding.nodes))"
            lines += [
                "", "\(finding.severity.rawValue.uppercased()) (\(finding.check.rawValue)\(nodes))",
                "  \(finding.message.printable)", "  See \(finding.manual.printable)",
            ]
        }
        let all = Amount.count(outcome.examined.count + outcome.unexamined.count, "node")
        return lines + ["", "Examined \(outcome.examined.count) of \(all)."]
    }

    private func save(_ bytes: [UInt8], to path: String) throws(AdminFailure) {
        guard path != "-" else { return Console.write(bytes: bytes) }
        let descriptor = unsafe open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            let reason = unsafe String(cString: strerror(errno))
            throw .unreadableFile("The bundle '\(path)' cannot be created: \(reason).")
        }
        do { try FileHandle(fileDescriptor: descriptor, closeOnDealloc: true).write(contentsOf: bytes) } catch {
            _ = unsafe unlink(path)
            throw .unreadableFile("The bundle '\(path)' cannot be written: \(error.localizedDescription)")
        }
        Console.warn("Wrote \(path). It has no secrets, but it names hosts, paths, buckets and accounts.")
    }
}
