import Testing
import TextFormats

@Suite("Text as people write it")
struct WrittenTextTests {
    @Test(
        "What would steer a terminal is escaped",
        arguments: [
            ("cr\rover\n\t", #"cr\rover\n\t"#), ("\u{1B}[2J\u{7F}\u{9B}", #"\u001B[2J\u007F\u009B"#),
            ("a\u{202E}b\u{2028}\u{2066}\u{200B}\u{FEFF}", #"a\u202Eb\u2028\u2066\u200B\uFEFF"#),
            ("\u{E0041}", #"\uDB40\uDC41"#), ("é\\ 👩‍💻", "é\\ 👩‍💻"),
        ])
    func printable(text: String, expected: String) {
        #expect(text.printable == expected)
    }

    @Test("A document keeps its lines, and means the same as JSON")
    func printableLines() throws {
        #expect("a\r\n\tb\nc\rd".printableLines == "a\r\n\tb\nc\\rd")
        let text = "\u{202E}\u{85}\u{E0041}"
        guard case .text(let read) = try JSONReader.read(Array("\"\(text)\"\r\n".printableLines.utf8)) else {
            throw MalformedJSON.syntax(byte: 1)
        }
        #expect(read == text)
    }

    @Test(
        "A mistake in JSON has a line, a column and a cause",
        arguments: [
            ("{\r\n \"é\": [1,\r\n ]}", "line 3, column 2: remove the comma before ']'"),
            ("{\n// why\n}", "line 2, column 1: JSON has no comments"),
            ("{“a”: 1}", "line 1, column 2: JSON needs straight double quotes"),
            ("{\"a\": \"b\" \"c\": 1}", "line 1, column 11: a comma or a colon is missing before it"),
            ("{\"a\": \"b\n}", "line 1, column 9: a closing quote is missing"),
            (#"{"a": "C:\dir"}"#, "line 1, column 12: a backslash must be written twice"),
            ("{\"a\": 1", "line 1, column 8: the text ends unexpectedly"), ("{a: 1}", "line 1, column 2"),
        ])
    func json(text: String, expected: String) {
        let error = #expect(throws: MalformedJSON.self) { try JSONReader.read(Array(text.utf8)) }
        guard case .syntax(let byte) = error else { return #expect(Bool(false), "no syntax error") }
        #expect(JSONReader.explainSyntaxError(atByte: byte, of: Array(text.utf8)) == expected)
    }

    @Test(
        "Times are taken in every common spelling",
        arguments: [
            ("2026-12-24 18:00:07+00:00", "18:00:07+00:00"), ("2026-12-24T18:00:07+0530", "18:00:07+05:30"),
            ("2026-12-24T18:00Z", "18:00:00Z"), ("2026-12-24t18:00:07z", "18:00:07Z"), ("20261224T180007Z", "18:00:07Z"),
            ("2026-12-24 18:00:07.25-08", "18:00:07.25-08:00"), ("2026-12-24T18:00:07,5+01:00", "18:00:07.5+01:00"),
            ("2026-12-24 18:00:07 UTC\r\n", "18:00:07Z"), ("2026-12-24 18:00:07 +0100 CET", "18:00:07+01:00"),
            ("Thu, 24 Dec 2026 18:00:07 GMT", "18:00:07Z"), ("Thu, 24 Dec 2026 18:00:07 -0500", "18:00:07-05:00"),
            ("Thu Dec 24 18:00:07 UTC 2026", "18:00:07Z"),
        ])
    func times(text: String, expected: String) {
        #expect(WrittenTime.rfc3339(text) == "2026-12-24T\(expected)")
    }

    @Test(
        "What names no single instant is not guessed at",
        arguments: [
            ("2026-12-24 18:00", true), ("2026-12-24T18:00:00.5", true), ("2026-12-24", false), ("12/24/2026 18:00Z", false),
            ("2026-12-24 18:00:00 CST", false), ("2026-12-24 18:00:00 GMT+1", false), ("2026-12-24 06:00 +0100 PM", false),
            ("2026-12-24T18:00:00+053", false), ("1798135200", false), ("", false),
        ])
    func noInstants(text: String, lacksZone: Bool) {
        #expect(WrittenTime.rfc3339(text) == nil)
        #expect(WrittenTime.lacksZone(text) == lacksZone)
    }
}
