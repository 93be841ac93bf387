import ReplicaCore
import Replication
import Testing

@Suite("Measuring a node's disk and loop")
struct TimingMeterTests {
    @Test("The fsync time lasts through a long write, and ends when the disk is idle")
    func fsync() {
        var meter = TimingMeter()
        let busy = meter.report(writes: (4, .milliseconds(400)), isWriting: true, processorTime: .zero)
        let waiting = meter.report(writes: (0, .zero), isWriting: true, processorTime: .zero)
        let idle = meter.report(writes: (0, .zero), isWriting: false, processorTime: .zero)
        #expect(busy.fsyncMicroseconds == 100_000)
        #expect(waiting == busy)
        #expect(idle == NodeTimings())
    }

    @Test("A late timer counts only as far as the loop's own work does not explain it")
    func loop() {
        var meter = TimingMeter()
        for _ in 0..<10 { meter.ticked(late: .milliseconds(50)) }
        let busy = meter.report(writes: (0, .zero), isWriting: false, processorTime: .milliseconds(600))
        for _ in 0..<10 { meter.ticked(late: .milliseconds(50)) }
        let starved = meter.report(writes: (0, .zero), isWriting: false, processorTime: .milliseconds(700))
        #expect(busy.loopDelayMicroseconds == 0)
        #expect(starved.loopDelayMicroseconds == 40_000)
    }
}
