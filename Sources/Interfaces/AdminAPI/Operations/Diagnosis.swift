import AdminDocuments
import KeyManagement
import NIOHTTP1
import Replication
import ServerSettings
import Telemetry

extension AdminRoute {
    /// One member that hangs should not keep the operator waiting.
    private static let reportMillisecondsMax: UInt64 = 10_000

    static let diagnosis = AdminRoute(.GET, "/diagnosis", action: "diagnose", audit: .withCredentials, refusesCrossSite: true) {
        call throws(AdminError) in
        let (node, timeout) = (try call.node, min(try call.timeoutMilliseconds(), reportMillisecondsMax))
        let answers = await node.replicated?.reportsOfPeers(timeoutMilliseconds: Int64(timeout)) ?? []
        let others = answers.compactMap { try? AdminJSON.decode(DiagnosisDocument.Report.self, $0) }
        guard let own = await call.report() else { throw AdminError.notInCluster }
        return AdminJSON.encode(DiagnosisDocument(reports: [own] + others.sorted { $0.status.nodeId < $1.status.nodeId }))
    }
}

extension AdminService {
    /// Lets the other members include this node in a diagnosis.
    package func answerReportCalls() { node?.replicated?.answerReportCalls { AdminJSON.encode(await report()) } }

    /// Waits for no quorum, data disk or other service.
    func report() async -> DiagnosisDocument.Report? {
        guard let node, let status = await status() else { return nil }
        var report = DiagnosisDocument.Report(status: status, timeMs: UInt64(clamping: LineLogHandler.wallClock()))
        if !node.mirrors.isEmpty { report.status.mirrors = node.ownMirrors }
        report.workers = node.workers().workers
        report.settings = node.observations.loaded?.shownSettings ?? [:]
        report.credentials = await node.observations.loaded?.secretFingerprints()
        for remark in node.observations.loaded?.remarks ?? [] {
            guard let topic = remark.hardening else { continue }
            let subject = remark.key ?? "The configuration file"
            report.weaknesses.append(.init(code: topic.rawValue, message: "\(subject) \(remark.message)"))
        }
        report.masterKeyMissing = node.observations.isMasterKeyMissing()
        report.keyring = node.keys.localKeys.map { $0.version.document }.filter { $0.source == "keyring" }
        report.keyProblems = node.keys.problems
        return report
    }
}
