import BodyIdentity
import Maintenance
import MetadataState
import Testing

@Suite struct MoveLaneTests {
    private var harness: ApplyHarness
    private var lane = MoveLane(MoveLane.Route(from: nil, to: "far"))

    init() throws {
        let id = OutsideID(high: 1, low: 2)
        harness = try ApplyHarness(.enabled, then: OutsideChange.register(store: "far", id: id, lineage: id).change)
        for number in UInt64(1)...3 { try harness.make(Sample.put("b", "k", Sample.stored(number))) }
        try harness.make(OutsideChange.place(bucket: "b", .store("far"), move: true).change)
        for _ in 0..<2 { try harness.make(OutsideChange.advanceJob(bucket: "b").change) }
    }

    /// The batches of one lap. All bodies stay in the queue.
    private mutating func lap(at now: UInt64, failing: Set<UInt64> = []) throws -> [[UInt64]] {
        var batches: [[UInt64]] = []
        while true {
            let batch = try lane.nextBatch(harness.reader, now: now)
            if lane.restMilliseconds > 0 { return batches }
            var failures: [BodyID: EngineError] = [:]
            for move in batch where failing.contains(move.body.id.sequence) {
                failures[move.body.id] = EngineError(.unavailable)
            }
            lane.finished(batch, failures: failures, now: now)
            batches.append(batch.map(\.body.id.sequence))
        }
    }

    @Test("A failing body waits twice as long each time, and delays no other")
    mutating func retries() throws {
        for (now, expected) in [(0, [1, 2, 3]), (999, [2, 3]), (1_000, [1, 2, 3]), (2_999, [2, 3])] as [(UInt64, [UInt64])] {
            let batches = try lap(at: now, failing: [1])
            #expect(batches == [expected], "at \(now)")
        }
    }

    @Test("During an outage a lane tries one body at a time")
    mutating func outage() throws {
        let laps = [try lap(at: 0, failing: [1, 2, 3]), try lap(at: 1_000, failing: [1, 2, 3]), try lap(at: 3_000)]
        #expect(laps == [[[1, 2, 3]], [[1], [2], [3]], [[1], [2, 3]]])
        #expect(lane.failingCount == 0 && !lane.isFinished)
    }
}
