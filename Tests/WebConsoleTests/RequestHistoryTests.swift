import Metrics
import S3API
import Telemetry
import Testing
import WebConsole

@Suite("The last hour of a node")
struct RequestHistoryTests {
    private let metrics = PrometheusMetricsFactory()

    private func record(_ count: Int, code: String, milliseconds: Int) {
        for _ in 0..<count {
            Counter(label: S3Metrics.requests, dimensions: [("code", code)], factory: metrics).increment()
            Metrics.Timer(label: S3Metrics.duration, dimensions: [("operation", code)], factory: metrics)
                .record(duration: .milliseconds(milliseconds))
        }
    }

    @Test("A point has what happened since the one before")
    func point() throws {
        let history = RequestHistory(metrics) { (7, 7) }
        record(50, code: "503", milliseconds: 60_000)
        history.look(at: 5, seconds: 5)
        record(80, code: "200", milliseconds: 7)
        record(20, code: "404", milliseconds: 700)
        history.look(at: 10, seconds: 5)
        history.look(at: 15, seconds: 5)
        let points = history.points(after: 0)
        #expect(points.map(\.requests) == [10, 20, 0])
        #expect(points.map(\.failed) == [10, 0, 0])
        #expect(points.map(\.refused) == [0, 4, 0])
        #expect(points.map(\.median) == [30, 0.008125, nil])
        #expect(points.map(\.p99) == [30, 0.975, nil])
        #expect(history.points(after: 10).map(\.time) == [15])
    }

    @Test("The oldest points go")
    func bound() {
        let history = RequestHistory(metrics) { (0, 0) }
        for time in 1...RequestHistory.pointCountMax + 2 { history.look(at: time, seconds: 1) }
        #expect(history.points(after: 0).first?.time == 3)
    }
}
