import Logging
import Telemetry
import Testing

@Suite("The audit trail in memory")
struct AuditTrailTests {
    @Test("It has audit lines only, and a flood pushes out only its own")
    func flood() {
        let trail = AuditTrail()
        let logger = Logger(label: "test") { _ in trail.handler(with: SwiftLogNoOpLogHandler()) }
        logger.notice("no audit")
        logger.audit("deleted", metadata: ["by": "mallory"])
        for number in 1...2000 { logger.audit("shared", metadata: ["by": "mallory", "number": "\(number)"]) }
        #expect(trail.entries.count == AuditTrail.entryCountMax)
        #expect(trail.entries.first?.fields["number"] == "2000")
        #expect(trail.entries.last?.message == "deleted")
    }
}
