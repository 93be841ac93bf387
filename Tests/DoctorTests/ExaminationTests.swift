import AdminDocuments
import Doctor
import Testing

@Suite("The doctor's findings")
struct ExaminationTests {
    typealias Report = DiagnosisDocument.Report

    /// Three sound nodes, of which the first leads.
    private func cluster() throws -> [Report] {
        let ids: [UInt64] = [1, 2, 3]
        let nodes = ids.map {
            ClusterStatusDocument.Node(
                id: $0, address: "", role: $0 == 1 ? "leader" : "follower", status: "healthy", appliedIndex: 1, lagEntries: 0,
                lagMs: 0, bodiesMissing: 0, bodiesMissingBytes: 0)
        }
        let bodies = ClusterStatusDocument.Bodies(
            missing: 0, missingBytes: 0, unnamed: 0, repaired: 0, repairedBytes: 0, damagedBlocks: 0, repairedBlocks: 0,
            abandoned: 0, scrub: nil)
        return try ids.map { id in
            var status = ClusterStatusDocument(
                clusterId: "c", nodeId: id, state: "ready", reason: nil, leaderId: 1, term: 1, commitIndex: 1, appliedIndex: 1,
                lastIndex: 1, version: 14, supportedVersion: 14, digest: "", nodes: nodes, operation: nil, bodies: bodies)
            status.lastBackup = try decode(
                #"{"id": "", "created": "", "age_seconds": 60, "index": 1, "bytes": 1, "differential": false}"#)
            return Report(status: status, timeMs: 100_000)
        }
    }

    private func decode<Document: Decodable>(_ text: String) throws -> Document {
        try AdminJSON.decode(Document.self, Array(text.utf8))
    }

    private func findings(after change: (inout [Report]) throws -> Void) throws -> String {
        var reports = try cluster()
        try change(&reports)
        let found = Examination(status: reports[0].status, reports: reports, period: 99_000...101_000).findings
        return found.map { "\($0.severity) \($0.check) \($0.nodes)" }.joined(separator: "; ")
    }

    @Test("A sound cluster has none, and each fault has one that names its nodes")
    func faults() throws {
        let expired: CertificateDocument = try decode(
            #"{"name": "s3", "setting": "tls.certificate_file", "state": "expired", "expires": "", "expires_in_seconds": -1, "serial": "1"}"#
        )
        func expect(_ expected: String, _ change: (inout [Report]) -> Void) throws {
            let found = try findings(after: change)
            #expect(found == expected)
        }
        try expect("") { _ in }
        try expect("failure workers [2]") { $0[1].workers = [WorkerDocument(name: "lifecycle", state: "stuck")] }
        try expect("failure certificates [3]") { $0[2].status.certificates = [expired] }
        try expect("failure backup []") { $0[0].status.lastBackup?.ageSeconds = 3 * 86_400 }
        try expect("warning backup []") { $0[0].status.lastBackup = nil }
        try expect("warning clocks [2]") { $0[1].timeMs = 0 }
        try expect("warning clocks [2]") { $0[1].timeMs = .max }
        try expect("failure clocks [2]") { $0[0].status.nodes[1].problems = [.init(code: "clock_off", message: "")] }
        try expect("failure keys [3]") { $0[2].masterKeyMissing = true }
        try expect("failure keys [1, 3]") { $0[1].keyring = [.init(source: "keyring", name: "k", version: "#1")] }
        try expect("") { $0[1].status.recentRequests = .init(total: 1000, failed: 10) }
        try expect("warning health [2]") { $0[1].status.recentRequests = .init(total: 1000, failed: 11) }
        try expect("warning health [1, 2, 3]") { reports in for index in 0..<3 { reports[index].status.programVersion = "1" } }
        try expect("warning health [3]") { $0.removeLast() }
        try expect("warning settings []") { $0[0].settings = ["stores[far].name": "far", "stores[far].bucket": "b"] }
        try expect("") { $0[0].settings = ["storage.of_a_later_release": "1"] }
        for (key, expected) in [("s3.region", "warning settings []"), ("log.level", "note settings []"), ("s3.address", "")] {
            try expect(expected) { reports in for index in 0..<3 { reports[index].settings[key] = "\(index)" } }
        }
    }

    @Test("A mirror that fails, lags, skips keys or is not on every node has a finding")
    func mirrors() throws {
        func expect(_ expected: String, _ change: (inout [Report]) -> Void) throws {
            let found = try findings { reports in
                for index in 0..<3 {
                    reports[index].status.mirrors = [MirrorDocument(name: "far", state: index == 0 ? .following : .standby)]
                    reports[index].settings = ["mirrors[far].name": "far", "mirrors[far].to_bucket": "copy"]
                }
                change(&reports)
            }
            #expect(found == expected)
        }
        func remove(from report: inout Report) { (report.status.mirrors, report.settings) = (nil, [:]) }
        func fail(_ report: inout Report, worker: String) {
            report.status.mirrors?[0].state = .failing
            report.workers = [WorkerDocument(name: worker, state: "failing")]
        }
        try expect("") { $0[0].status.mirrors?[0].lagMs = 300_000 }
        try expect("warning mirrors [1]") { $0[0].status.mirrors?[0].lagMs = 300_001 }
        try expect("warning mirrors [1]") { $0[0].status.mirrors?[0].skippedCount = 1 }
        try expect("") { $0[0].status.mirrors?[0].lastError = "it has recovered since" }
        try expect("warning mirrors [1]") { fail(&$0[0], worker: "mirrors/far") }
        try expect("warning mirrors [1]; warning workers [1]") { fail(&$0[0], worker: "lifecycle") }
        try expect("failure mirrors [1]") { reports in
            fail(&reports[0], worker: "mirror-comparisons/far")
            reports[0].status.mirrors?[0].lagMs = 300_001
        }
        try expect("failure mirrors [1]") { remove(from: &$0[0]) }
        try expect("warning mirrors [3]") { remove(from: &$0[2]) }
        try expect("") { reports in
            remove(from: &reports[2])
            reports[2].status.nodes[2].duty = .reader
        }
        for key in ["bucket", "prefix", "url", "to_bucket", "copy_deletions"] {
            try expect("warning settings []") { $0[1].settings["mirrors[far].\(key)"] = "other" }
        }
    }

    @Test("Only a cluster with a mirror has that check, and a diagnosis names none of its keys")
    func mirrorsInReports() throws {
        var reports = try cluster()
        func hasCheck() -> Bool {
            Examination(status: reports[0].status, reports: reports, period: 0...0).checks.contains(.mirrors)
        }
        #expect(!hasCheck())
        var mirror = MirrorDocument(name: "far", state: .following)
        (mirror.skippedCount, mirror.skipped) = (1, [.init(key: "salaries", reason: "")])
        reports[1].status.mirrors = [mirror]
        #expect(hasCheck())
        let shown = DiagnosisDocument(reports: reports).reports[1].status.mirrors?.first
        #expect(shown?.skippedCount == 1 && shown?.skipped == [])
    }

    @Test("A missing report from a member that is up points at its connections")
    func missingReport() throws {
        let reports = Array(try cluster().dropLast())
        let current = Examination(status: reports[0].status, reports: reports, period: 99_000...101_000).findings
        #expect(current.first?.message.contains("peer certificates") == true)
    }

    private static let disks: [(String, UInt64, UInt64, String)] = [
        ("kv_path", 511, 2000, "failure space [1]"), ("kv_path", 512, 2000, "warning space [1]"), ("kv_path", 1024, 2000, ""),
        ("mx_path", 511, 2000, ""), ("mx_path", 63, 2000, "failure space [1]"), ("mx_path", 9000, 100_000, "warning space [1]"),
        ("kv_path", 90_000, 1_000_000, ""),
    ]

    @Test("A disk is full as soon as large bodies are refused", arguments: disks)
    func space(name: String, freeMebibytes: UInt64, totalMebibytes: UInt64, expected: String) throws {
        let disk = DiskDocument(
            name: name, freeBytes: freeMebibytes << 20, totalBytes: totalMebibytes << 20, reservedBytes: 256 << 20)
        let found = try findings { $0[0].status.disks = [disk] }
        #expect(found == expected)
    }
}
