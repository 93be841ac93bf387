import Foundation
import NIOCore
import RequestLog
import Synchronization
import Testing

@Suite("Records of requests")
struct RequestRecordTests {
    private let plain = RequestRecord(
        interface: .s3, operation: "GetObject", requestID: "17A", status: 200, durationNanoseconds: 12_045_999)

    private func fields(_ record: RequestRecord) throws -> [String: Any] {
        try #require(JSONSerialization.jsonObject(with: Data(record.line())) as? [String: Any])
    }

    @Test("A line leaves out the fields that have no value")
    func line() {
        var record = plain
        (record.endMilliseconds, record.bucket, record.key, record.sentByteCount) = (1007, "photos", "", 5)
        record.phases = [.init(name: "body", nanoseconds: 1000), .init(name: "quorum", nanoseconds: 2_000_000)]
        #expect(
            String(decoding: record.line(node: "2"), as: UTF8.self) == """
                {"time":"1970-01-01T00:00:01.007Z","node":"2","request_id":"17A","interface":"s3","operation":"GetObject",\
                "bucket":"photos","status":200,"bytes_in":0,"bytes_out":5,"duration_ms":12.045,\
                "phases_ms":{"body":0.001,"quorum":2.000}}

                """)
    }

    @Test(
        "Any text reads back the same, and has nothing that a terminal acts on",
        arguments: ["a\"b", "a\\", "\n{\"user\":\"root\"}", "\0\u{1B}[2J", "\u{7F}", "\u{9B}\u{2028}\u{202E}", "é日本🙂\u{FFFD}"])
    func escaping(text: String) throws {
        var record = plain
        record.key = text
        #expect(try fields(record)["key"] as? String == text)
        let categories = String(decoding: record.line().dropLast(), as: UTF8.self).unicodeScalars.map(
            \.properties.generalCategory)
        #expect(Set(categories).isDisjoint(with: [.control, .lineSeparator, .format]))
    }

    @Test(
        "The largest values fit, and long texts are cut between characters", arguments: ["\u{1}", "a", "🙂"], [1, 256, 100_000])
    func largest(character: String, count: Int) throws {
        let text = String(repeating: character, count: count)
        var record = RequestRecord(
            interface: .console, operation: text, requestID: text, status: .max, durationNanoseconds: .max)
        for field in [\RequestRecord.user, \.account, \.accessKey, \.error, \.bucket, \.key, \.version, \.source] {
            record[keyPath: field] = text
        }
        (record.receivedByteCount, record.sentByteCount, record.isAudited, record.isBrokenOff) = (.max, .max, true, true)
        record.address = try SocketAddress(ipAddress: "2001:1db8:1111:2222:3333:4444:5555:6666", port: 1)
        record.phases = [.init(name: text, nanoseconds: .max)]
        #expect(record.line(node: text).count < 32 << 10)
        let cut = String(repeating: character, count: 1200 / character.utf8.count) + "..."
        #expect(try fields(record)["key"] as? String == (count > 256 ? cut : text))
    }

    @Test(
        "An IPv4 client has the same address on every kind of listener",
        arguments: [("192.0.2.255", "192.0.2.255"), ("::ffff:192.0.2.7", "192.0.2.7"), ("2001:db8::1", "2001:db8::1")])
    func address(given: String, shown: String) throws {
        var record = plain
        record.address = try SocketAddress(ipAddress: given, port: 80)
        #expect(try fields(record)["address"] as? String == shown)
    }

    @Test("A character is escaped wherever it stands in a longer text", arguments: 0..<19)
    func position(index: Int) {
        for (character, escaped) in [
            ("\"", #"\""#), ("\\", #"\\"#), ("\0", #"\u0000"#), ("\u{1F}", #"\u001f"#), ("\u{7F}", #"\u007f"#),
            ("\u{85}", #"\u0085"#),
        ] {
            let (before, after) = (String(repeating: " ", count: index), String(repeating: "~", count: 18 - index))
            var record = plain
            record.key = before + character + after
            #expect(String(decoding: record.line(), as: UTF8.self).contains("\"\(before)\(escaped)\(after)\""))
        }
    }

    @Test("The hub wants fast requests only while somebody observes them")
    func hub() {
        #expect(!RequestHub().wants(nanoseconds: 1 << 60))
        let hub = RequestHub(slowThreshold: .milliseconds(10))
        #expect(!hub.wants(nanoseconds: 9_999_999) && hub.wants(nanoseconds: 10_000_000))
        let seen = Mutex<[String]>([])
        hub.setSlowObserver { _ in seen.withLock { $0.append("slow") } }
        hub.setAccessLog { _ in seen.withLock { $0.append("access") } }
        hub.setTracer(nil)
        #expect(hub.wants(nanoseconds: 0) && !hub.wantsPhases(nanoseconds: 0))
        var watch = plain
        watch.isOpenEnded = true
        hub.submit(plain)
        hub.submit(watch)
        #expect(seen.withLock { $0 } == ["access", "slow", "access"])
        hub.setAccessLog(nil)
        #expect(!hub.wants(nanoseconds: 0))
    }
}
