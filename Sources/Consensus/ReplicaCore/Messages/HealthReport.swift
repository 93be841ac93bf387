import MetadataState
package import Raft

/// What a member tells the others about its process, and about the problems that it finds in itself and in them.
package struct HealthReport: Hashable, Sendable {
    package struct Finding: Hashable, Sendable {
        package var node: NodeID
        package var problems: NodeProblems

        package init(_ node: NodeID, _ problems: NodeProblems) {
            self.node = node
            self.problems = problems
        }
    }

    /// Random for each process, so that two copies of one data directory differ in it.
    package var process: UInt64
    /// The sender's count of its starts.
    package var start: UInt64
    /// Where its log ended when the process began.
    package var lastIndexAtStart: LogIndex
    /// Its log is committed and durable up to here, so it will never end earlier.
    package var held: LogIndex
    /// Its address in its own configuration.
    package var configuredAddress: [UInt8]
    /// Its address in the replicated state when the process began. Empty: it had none.
    package var recordedAddressAtStart: [UInt8]
    /// Only what the sender has found itself, so that no problem can circulate after it is over.
    package var findings: [Finding]

    package init(
        process: UInt64, start: UInt64, lastIndexAtStart: LogIndex, held: LogIndex, configuredAddress: [UInt8] = [],
        recordedAddressAtStart: [UInt8] = [], findings: [Finding] = []
    ) {
        self.process = process
        self.start = start
        self.lastIndexAtStart = lastIndexAtStart
        self.held = held
        self.configuredAddress = configuredAddress
        self.recordedAddressAtStart = recordedAddressAtStart
        self.findings = findings
    }
}

extension [UInt8] {
    mutating func append(_ report: HealthReport) {
        appendCode(
            PeerMessage.Kind.health, report.process, report.start, report.lastIndexAtStart.rawValue, report.held.rawValue)
        appendBytes(report.configuredAddress, length: .bits8)
        appendBytes(report.recordedAddressAtStart, length: .bits8)
        appendList(report.findings, count: .bits16) { bytes, finding in
            bytes.appendLittleEndian(finding.node.rawValue)
            bytes.appendLittleEndian(finding.problems.rawValue)
        }
    }
}

extension BytesReader {
    mutating func readHealthReport() throws(DecodingFault) -> HealthReport {
        var report = HealthReport(
            process: try readUInt64(), start: try readUInt64(), lastIndexAtStart: try readIndex("last index"),
            held: try readIndex("held"))
        report.configuredAddress = try readBytes(length: .bits8)
        report.recordedAddressAtStart = try readBytes(length: .bits8)
        report.findings = try readList("findings", count: .bits16, max: MembershipLimits.listCountMax) {
            try HealthReport.Finding($0.readNode("finding"), NodeProblems(rawValue: $0.readUInt32()))
        }
        return report
    }
}
