import NIOHTTP1
import S3Requests
import Testing

@Suite("Trying again")
struct BackoffTests {
    private func error(_ status: UInt, _ code: String = "", headers: HTTPHeaders = [:]) -> S3Failure {
        let body = code.isEmpty ? "" : "<ErrorResponse><Error><Code>\(code)</Code></Error></ErrorResponse>"
        return S3Failure(server: "source", status: status, headers: headers, body: Array(body.utf8))
    }

    /// Until it gives up.
    private func pauses(_ start: Backoff, _ error: S3Failure, attempt: Duration = .zero, jitter: Double = 0) -> [Duration] {
        var (backoff, all) = (start, [Duration]())
        while all.count < 100, let pause = backoff.pause(after: error, attempt: attempt, jitter: jitter) { all.append(pause) }
        return all
    }

    @Test(
        "Throttling is waited out for two minutes, with pauses that grow up to a limit",
        arguments: [(UInt(503), "SlowDown"), (503, ""), (429, ""), (400, "Throttling"), (403, "RequestLimitExceeded")])
    func throttled(status: UInt, code: String) {
        let all = pauses(.patient, error(status, code), jitter: 1)
        #expect(all == all.sorted() && all.first == .milliseconds(100) && all.last == .seconds(20))
        #expect((Duration.seconds(120)...Duration.seconds(140)).contains(all.reduce(Duration.zero, +)))
    }

    @Test(
        "A fault gets a few seconds",
        arguments: [
            (UInt(500), "InternalError"), (502, ""), (400, "RequestTimeout"), (400, "ClientDisconnect"),
            (410, "ConnectionClosed"),
        ])
    func faults(status: UInt, code: String) {
        let total = pauses(.patient, error(status, code)).reduce(Duration.zero, +)
        #expect(total >= .seconds(3) && total < .seconds(7))
    }

    @Test(
        "A refusal is final", arguments: [(UInt(403), "AccessDenied"), (404, "NoSuchKey"), (400, ""), (501, "NotImplemented")])
    func refusals(status: UInt, code: String) { #expect(pauses(.patient, error(status, code)).isEmpty) }

    @Test("Jitter spreads a pause over its upper half")
    func jitter() { #expect(pauses(.patient, error(503), jitter: 0).first == .milliseconds(50)) }

    @Test("Retry-After is kept, in seconds or as a date by the server's clock, unless it is more than we would wait at all")
    func retryAfter() {
        #expect(pauses(.patient, error(503, headers: ["Retry-After": "7"])).first == .seconds(7))
        let dated: HTTPHeaders = ["Retry-After": "Mon, 01 Jan 2024 00:00:09 GMT", "Date": "Mon, 01 Jan 2024 00:00:00 GMT"]
        #expect(pauses(.patient, error(503, headers: dated)).first == .seconds(9))
        #expect(pauses(.brief, error(503, headers: dated)).isEmpty)
        #expect(pauses(.patient, error(503, headers: ["Retry-After": "-1"])).first == .milliseconds(50))
    }

    @Test("An outside store gets seconds, and a slow attempt is repeated unless it has used up the timeout")
    func outsideStore() {
        let backoff = Backoff.outsideStore(timeout: .seconds(30))
        #expect(pauses(backoff, error(500), jitter: 1).reduce(Duration.zero, +) == .milliseconds(2500))
        #expect(pauses(backoff, error(503), jitter: 1).reduce(Duration.zero, +) == .milliseconds(5500))
        #expect([12, 30].map { pauses(backoff, error(500), attempt: .seconds($0)).count } == [2, 0])
    }

    @Test("A waiting client does not sit through a second timeout, and a long copy is tried again")
    func longAttempts() {
        #expect(pauses(.brief, error(504), attempt: .seconds(60)).isEmpty)
        #expect(!pauses(.patient, error(504), attempt: .seconds(3600)).isEmpty)
    }
}
