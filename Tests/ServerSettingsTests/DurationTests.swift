import ServerSettings
import Testing

@Suite("Durations in settings")
struct DurationTests {
    private func limits(_ line: String) throws -> ServerConfiguration {
        try ServerConfiguration.parse(yaml: "s3:\n  limits:\n    \(line)\n", file: "t.yaml", environment: [:]).configuration
    }

    @Test(
        "A plain number has the key's unit, and other units are converted",
        arguments: [("90", 90), ("0x1d", 29), ("1_000", 1000), ("90s", 90), ("'1h30m'", 5400), ("2000ms", 2), ("1d", 86_400)])
    func accepted(text: String, seconds: Int) throws {
        #expect(try limits("idle_timeout_seconds: \(text)").s3.limits.idleTimeoutSeconds == seconds)
    }

    @Test(
        "Nothing is rounded or guessed",
        arguments: [
            ("1500ms", "whole number of seconds"), ("2d", "between 1 and 86400 seconds"), ("0s", "between"), ("-1", "between"),
            ("1h30", "with a unit"), ("1M", "with a unit"), ("1.5h", "with a unit"), ("-5s", "with a unit"),
            ("s", "with a unit"),
            ("'90'", "without quotes"), (String(repeating: "4294967295d", count: 99), "with a unit"),
        ])
    func refused(text: String, cause: String) {
        let error = #expect(throws: InvalidConfiguration.self) { try limits("idle_timeout_seconds: \(text)") }
        #expect(error?.diagnostics.first?.message.contains(cause) == true)
    }

    @Test(
        "A key that is named after a unit of time is a duration in that unit",
        arguments: [("_ms", " ms"), ("_seconds", " s"), ("_hours", " h"), ("_days", " d")])
    func everyKey(suffix: String, unit: String) {
        for key in ServerConfiguration.knownKeys where key.path.hasSuffix(suffix) {
            #expect(key.type.hasPrefix("duration") && key.type.hasSuffix(unit), "\(key.path)")
        }
    }
}
