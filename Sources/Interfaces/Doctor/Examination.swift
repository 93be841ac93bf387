package import AdminDocuments

/// Decides what is wrong with a cluster, from what its nodes report.
package struct Examination: Sendable {
    /// Of the node that was asked.
    let status: ClusterStatusDocument
    let reports: [DiagnosisDocument.Report]
    /// When the reports were made, by the operator's clock, in milliseconds since 1970.
    let period: ClosedRange<UInt64>
    private var found: [Finding] = []

    package init(status: ClusterStatusDocument, reports: [DiagnosisDocument.Report], period: ClosedRange<UInt64>) {
        (self.status, self.reports, self.period) = (status, reports, period)
        checkQuorum()
        checkMembers()
        checkRedundancy()
        checkBackup()
        checkMirrors()
        for own in reports.map(\.status) {
            checkService(own)
            checkData(own)
            checkSupplies(own)
        }
        for report in reports { check(report) }
        compareSettings()
        compareCredentials()
        compareKeyrings()
    }

    /// The worst first.
    package var findings: [Finding] {
        Finding.Severity.allCases.flatMap { severity in found.filter { $0.severity == severity } }
    }

    /// The nodes that sent no report.
    package var unexamined: [UInt64] {
        Set(status.nodes.map(\.id) + [status.nodeId]).subtracting(reports.map(\.status.nodeId)).sorted()
    }

    /// The same finding on several nodes is listed once.
    mutating func add(
        _ severity: Finding.Severity, _ check: Finding.Check, on node: UInt64? = nil, _ message: String, see page: String
    ) {
        let finding = Finding(severity, check, on: node, message, see: page)
        guard let index = found.firstIndex(where: { $0.message == message && $0.severity == severity }) else {
            return found.append(finding)
        }
        found[index].nodes = Set(found[index].nodes + finding.nodes).sorted()
    }
}
