/// `GET /diagnosis`: what each node reports about itself. It goes into bug reports, so it holds no secret and no hash of one.
package struct DiagnosisDocument: Codable, Sendable, Equatable {
    package struct Report: Codable, Sendable, Equatable {
        package var status: ClusterStatusDocument
        /// The node's own clock, in milliseconds since 1970.
        package var timeMs: UInt64
        package var workers: [WorkerDocument] = []
        package var settings: [String: String] = [:]
        /// By their keys. Between the nodes each is a short fingerprint, and in the document a number. Nil from release 1.0.0.
        package var credentials: [String: String]?
        /// The codes are headings of docs/reference/harden.md.
        package var weaknesses: [ClusterStatusDocument.Problem] = []
        package var masterKeyMissing = false
        package var keyring: [KeyVersionDocument] = []
        package var keyProblems: [String] = []

        package init(status: ClusterStatusDocument, timeMs: UInt64) { (self.status, self.timeMs) = (status, timeMs) }
    }

    /// That of the node that answers comes first. Members that did not answer have none.
    package var reports: [Report]

    /// Replaces all fingerprints with numbers, because someone may have derived a key from a password. Skipped objects are
    /// only counted.
    package init(reports: [Report]) {
        var fingerprints: [Substring] = []
        func numbered(_ text: String) -> String {
            text.replacing(#/[0-9a-f]{16}/#) { match -> String in
                if !fingerprints.contains(match.output) { fingerprints.append(match.output) }
                return "#\((fingerprints.firstIndex(of: match.output) ?? 0) + 1)"
            }
        }
        // Each key is numbered by itself, so that it does not show where a secret is used twice.
        var seen: [String: [String]] = [:]
        self.reports = reports.map { original in
            var report = original
            for (key, value) in original.credentials ?? [:] {
                if seen[key]?.contains(value) != true { seen[key, default: []].append(value) }
                report.credentials?[key] = "#\((seen[key]?.firstIndex(of: value) ?? 0) + 1)"
            }
            for (index, key) in original.keyring.enumerated() { report.keyring[index].version = numbered(key.version) }
            for index in (original.status.mirrors ?? []).indices { report.status.mirrors?[index].skipped = [] }
            report.keyProblems = original.keyProblems.map(numbered)
            return report
        }
    }
}
