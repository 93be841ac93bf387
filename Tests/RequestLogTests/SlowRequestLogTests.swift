import LogTestKit
import Logging
import RequestLog
import Telemetry
import Testing

@Suite("The log of slow requests")
struct SlowRequestLogTests {
    private let recorded: RecordedLog
    private let log: SlowRequestLog

    init() {
        let recorded = RecordedLog()
        self.recorded = recorded
        log = SlowRequestLog(threshold: .seconds(1), logger: Logger(label: "test") { _ in recorded })
    }

    private func request(_ seconds: [Phase: UInt64], megabytes: UInt64 = 0) -> RequestRecord {
        let phases = seconds.map { PhaseTime(name: $0.key.name, nanoseconds: $0.value * 1_000_000_000) }
        var record = RequestRecord(
            interface: .s3, operation: "PutObject", requestID: "1", status: 200,
            durationNanoseconds: phases.reduce(0) { $0 + $1.nanoseconds })
        record.phases = phases
        record.receivedByteCount = megabytes * 1_000_000
        return record
    }

    @Test("Its size excuses a transfer, but not its wait for the quorum")
    func largeTransfers() {
        log.consider(request([.body: 900, .disk: 60], megabytes: 1000))
        #expect(recorded.lines.isEmpty)
        log.consider(request([.body: 900, .quorum: 1], megabytes: 1000))
        #expect(recorded.count(#""phase": quorum"#) == 1)
        log.consider(request([.body: 900, .outsideStore: 101], megabytes: 1000))
        #expect(recorded.count(#""phase": outside_store"#) == 1)
    }

    @Test("A flood of slow clients is counted, and hides no other cause")
    func flood() {
        let now = ContinuousClock.now
        for _ in 0..<100 { log.consider(request([.body: 2]), now: now) }
        #expect(recorded.lines.count == 10)
        log.consider(request([.quorum: 2]), now: now)
        #expect(recorded.lines.count == 11)
        log.consider(request([.body: 2]), now: now + .seconds(10))
        #expect(recorded.count(#""left_out": 90"#) == 1)
        #expect(log.samples.map { $0.value }.filter { $0 > 0 } == [101, 1])
    }
}
