import NIOCore
import RequestLog
import Testing

@Suite("Where a request's time went")
struct PhaseTests {
    private func table(_ phases: [PhaseTime]) -> [String: UInt64] {
        Dictionary(uniqueKeysWithValues: phases.map { ($0.name, $0.nanoseconds) })
    }

    @Test("Waits that nest, overlap or end twice count each moment once")
    func overlapping() {
        var ledger = PhaseLedger(begin: 100)
        let outer = ledger.enter(.outsideStore, at: 110)
        let inner = ledger.enter(.disk, at: 120)
        ledger.end(inner, at: 125)
        let later = ledger.enter(.body, at: 140)
        ledger.end(outer, at: 150)
        ledger.end(outer, at: 160)
        ledger.end(later, at: 170)
        #expect(table(ledger.phases(until: 200)) == ["outside_store": 25, "disk": 5, "body": 30, "other": 40])
    }

    @Test("A request that breaks off in the engine still tells the quorum from applying")
    func brokenOff() {
        var ledger = PhaseLedger(begin: 0)
        _ = ledger.enter(.quorum, at: 10) { EngineAnswer(at: 100, applyingSince: 70) }
        #expect(table(ledger.phases(until: 100)) == ["quorum": 60, "applying": 30, "other": 10])
    }

    @Test("The answers of callbacks add up, and a backlog counts only while the request waits")
    func callbacks() {
        var timing = RequestTiming(begin: .uptimeNanoseconds(100))
        timing.answered(EngineAnswer(at: 150, applyingSince: .max))
        #expect(table(timing.phases(until: .uptimeNanoseconds(155))) == ["quorum": 50, "other": 5])
        timing.answered(EngineAnswer(at: 180, applyingSince: 0))
        #expect(table(timing.phases(until: .uptimeNanoseconds(200))) == ["quorum": 50, "applying": 30, "other": 20])
    }

    @Test("Only the request's own task is charged")
    func tasks() async {
        func pause(in phase: Phase) async {
            let waiting = phase.enter()
            try? await Task.sleep(for: .milliseconds(2))
            waiting.end()
        }
        var timing = RequestTiming()
        let clock = timing.clock()
        await clock.run { await pause(in: .keyService) }
        await pause(in: .disk)
        #expect(timing.phases().map { $0.name } == ["key_service", "other"])
    }
}
