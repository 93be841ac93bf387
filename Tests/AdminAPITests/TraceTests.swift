import AdminAPI
import AdminDocuments
import LogTestKit
import Logging
import RequestLog
import Testing

@Suite("Traces on one node")
struct TraceTests {
    private let hub = RequestHub()
    private let log = RecordedLog()

    private func makeTraces(patience: Duration = .seconds(3600)) -> Traces {
        Traces(hub, logger: Logger(label: "test") { [log] _ in log }, patience: patience)
    }

    private func call(_ id: String = "a", by caller: String = "token", stop: Bool = false) -> Traces.Call {
        var poll = TracePoll(id: id)
        poll.stop = stop
        return Traces.Call(poll, by: caller, from: "127.0.0.1")
    }

    private func submit(key: String) {
        var record = RequestRecord(interface: .s3, operation: "GetObject", requestID: "1", status: 200, durationNanoseconds: 1)
        record.key = key
        hub.submit(record)
    }

    @Test("A full queue drops and counts, and every batch fits into a peer's frame")
    func overflow() {
        let traces = makeTraces()
        var batch = traces.answer(call(), on: 1)
        let key = String(repeating: "\"", count: 8192)
        for _ in 0..<1000 { submit(key: key) }
        var count = 0
        repeat {
            batch = traces.answer(call(), on: 1)
            count += batch.lines.count
            #expect(AdminJSON.encode(batch).count < 1 << 20)
        } while batch.hasMore
        #expect((400...512).contains(count) && batch.total == 1000)
        submit(key: key)
        #expect(traces.answer(call(stop: true), on: 1).lines.count == 1)
        #expect(!hub.wants(nanoseconds: 0))
    }

    @Test("A trace that nobody polls stops costing anything", .timeLimit(.minutes(1)))
    func abandoned() async throws {
        let traces = makeTraces(patience: .milliseconds(1))
        let first = traces.answer(call(), on: 1)
        while log.count("abandoned") == 0 { try await Task.sleep(for: .milliseconds(5)) }
        #expect(!hub.wants(nanoseconds: 0))
        #expect(traces.answer(call(), on: 1).run != first.run)
    }

    @Test("Another caller with the same id gets a trace and an audit line of their own")
    func otherCaller() {
        let traces = makeTraces()
        _ = traces.answer(call(), on: 1)
        submit(key: "k")
        #expect(traces.answer(call(by: "certificate eve"), on: 1).lines.isEmpty)
        #expect(traces.answer(call(), on: 1).lines.count == 1)
        #expect(log.count("started") == 2 && log.count("certificate eve") == 1)
    }
}
