import Authorization
import NIOCore
import RandomTestKit
import S3API
import Testing

@Suite("Forms while they arrive")
struct FormReaderTests {
    struct Outcome: Equatable {
        var fields: [String] = []
        var filename: String?
        var file: [UInt8] = []
        var error: String?
    }

    static func read(_ pieces: [[UInt8]], type: String = "multipart/form-data; boundary=xyz") -> Outcome {
        var outcome = Outcome()
        do throws(S3Error) {
            var reader = try FormReader(contentType: type)
            for piece in pieces {
                reader.feed(ByteBuffer(bytes: piece))
                while let event = try reader.next() {
                    switch event {
                    case .field(let name, let value): outcome.fields.append("\(name)=\(value)")
                    case .file(let name): outcome.filename = name
                    case .content(let bytes):
                        #expect(bytes.readableBytes > 0)
                        outcome.file += bytes.readableBytesView
                    }
                }
            }
            try reader.finish()
        } catch { outcome.error = error.code }
        return outcome
    }

    static func read(_ form: String, type: String = "multipart/form-data; boundary=xyz") -> Outcome {
        read([Array(form.utf8)], type: type)
    }

    /// One part, and what ends it.
    static func part(_ disposition: String, _ value: String) -> String {
        "Content-Disposition: form-data; \(disposition)\r\n\r\n\(value)\r\n--xyz"
    }

    @Test("Fields and file come out, whatever the pieces that came in")
    func splits() {
        // The file has beginnings of the delimiter, one in the other, and one that only a last byte tells from it.
        let file = "\r\n--xy\r\n--x\r\r\n\n--xyz\r\n-\r\n--xy \0\r\n--xyZ\r"
        let form = Array(
            ("preamble\r\n--xyz \t\r\n" + Self.part("name=\"key\"", "a\r\n--b/${filename}") + "\r\n"
                + "Content-Type: text/plain\r\n" + Self.part("name=empty", "") + "\r\n"
                + Self.part("name=\"File\"; filename=\"é \\\"1\\\".txt\"", file) + "\r\n" + Self.part("name=\"later\"", "1")
                + "--\r\nepilogue").utf8)
        let whole = Self.read([form])
        #expect(
            whole
                == Outcome(
                    fields: ["key=a\r\n--b/${filename}", "empty="], filename: "é \"1\".txt", file: Array(file.utf8)))
        #expect(Self.read(form.map { [$0] }) == whole)
        for seed in 0..<500 as Range<UInt64> {
            var generator = SplitMix64(seed: seed)
            #expect(Self.read(generator.split(form, upTo: 12)) == whole, "seed \(seed)")
        }
    }

    @Test("A form that breaks off anywhere in its file is malformed, never shorter")
    func truncation() {
        let form = Array(("--xyz\r\n" + Self.part("name=\"file\"; filename=\"a\"", "hello\r\nworld") + "--").utf8)
        for length in 0..<form.count {
            #expect(Self.read([Array(form.prefix(length))]).error == "MalformedPOSTRequest", "\(length)")
        }
        #expect(Self.read([form]) == Outcome(filename: "a", file: Array("hello\r\nworld".utf8)))
    }

    @Test(
        "What is no form is refused",
        arguments: [
            "", "--xyz", "xyz\r\n", "--xyz\n", "--xyzz\r\n\r\n\r\n--xyz--", "--xyz\r\n\r\nvalue\r\n--xyz--",
            "--xyz\r\nContent-Disposition: form-data\r\n\r\nvalue\r\n--xyz--",
            "--xyz\r\nContent-Disposition: attachment; name=\"a\"\r\n\r\nvalue\r\n--xyz--",
            "--xyz\r\nContent-Disposition: form-data; name=\"a\r\n\r\nvalue\r\n--xyz--",
            "--xyz\r\nContent-Disposition: form-data; name=\"a\"\n\nvalue\r\n--xyz--",
            "--xyz\r\nno colon\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\nvalue\r\n--xyz--",
            "--xyz\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\nvalue\r\n--xyzz\r\n",
        ])
    func malformed(_ form: String) {
        let outcome = Self.read(form)
        #expect(outcome.error == "MalformedPOSTRequest" && outcome.fields.isEmpty)
    }

    @Test("A form may end before any file")
    func noFile() {
        #expect(Self.read("--xyz--x") == Outcome())
        #expect(Self.read("--xyz\r\n" + Self.part("name=\"a\"", "b") + "--") == Outcome(fields: ["a=b"]))
    }

    @Test(
        "A boundary has 1 to 70 visible characters",
        arguments: [
            ("multipart/form-data; boundary=a", true), ("multipart/form-data;boundary=\"a b;c\"", true),
            ("Multipart/Form-Data; charset=utf-8; BOUNDARY=" + String(repeating: "a", count: 70), true),
            ("multipart/form-data; boundary=" + String(repeating: "a", count: 71), false),
            ("multipart/form-data", false), ("multipart/form-data; boundary=", false), ("", false),
            ("multipart/form-data; boundary=\"a", false), ("multipart/form-data; boundary=\"a\r\n\"", false),
            ("multipart/form-data; boundary=é", false),
        ])
    func boundary(_ type: String, _ isGood: Bool) {
        #expect((errorThrown { () throws(S3Error) in try FormReader(contentType: type) } == nil) == isGood)
    }

    @Test("All that stands before the file is bounded, and so is what follows it; the file is not")
    func bounds() {
        let large = String(repeating: "x", count: FormReader.byteCountMax)
        let code = "MaxPostPreDataLengthExceededError"
        let many = String(repeating: Self.part("name=\"a\"", "") + "\r\n", count: 1000)
        for form in [
            large + "\r\n--xyz\r\n", "--xyz\r\n" + Self.part("name=\"a\"", large) + "\r\n", "--xyz\r\n" + many,
            "--xyz\r\nX: \(large)\r\n", "--xyz" + large, "--xyz\r\n" + Self.part("name=\"\(large)\"", ""),
        ] {
            let whole = Self.read(form)
            #expect(whole.error == code)
            #expect(Self.read(form.utf8.map { [$0] }) == whole)
        }
        let file = "--xyz\r\n" + Self.part("name=\"file\"", large + large)
        #expect(Self.read(file + "--\r\n").file.count == 2 * large.utf8.count)
        #expect(Self.read(file + "--\r\n" + large).error == "MalformedPOSTRequest")
    }

    @Test("A file is passed on in slices as large as what came in, whatever looks like a delimiter in it")
    func slices() throws {
        var reader = try FormReader(contentType: "multipart/form-data; boundary=xyz")
        reader.feed(ByteBuffer(string: "--xyz\r\nContent-Disposition: form-data; name=file\r\n\r\n"))
        #expect(try reader.next() == .file(name: ""))
        let piece = ByteBuffer(string: String(repeating: "\r\n--xy", count: 10_000) + "z?")
        // The end of it is a delimiter.
        reader.feed(piece)
        guard case .content(let content) = try reader.next() else {
            Issue.record("no content")
            return
        }
        #expect(content.readableBytes == piece.readableBytes - 8)
        #expect(try reader.next() == nil)
    }
}

@Suite("Header values with parameters")
struct ParameterizedValueTests {
    @Test(
        "Parameters are found in quotes and without",
        arguments: [
            ("form-data; name=\"a;b=c\" ; filename=d", "form-data", "a;b=c"), ("Form-Data;NAME = a ", "form-data", "a"),
            ("x; name=\"C:\\a\\b\"", "x", "C:\\a\\b"), ("x; name=\"a\\\"b\"", "x", "a\"b"), ("x; name=a; name=b", "x", "a"),
            ("x;; name=;", "x", ""), ("x", "x", nil), ("", "", nil),
        ] as [(String, String, String?)])
    func found(_ text: String, _ value: String, _ name: String?) throws {
        let parsed = try #require(ParameterizedValue(text.utf8))
        #expect(parsed.value == value && parsed["name"] == name)
    }

    @Test("What is not of that form is none", arguments: ["x; name", "x; name=\"a", "x; name=\"a\"b", "x; a; name=b"])
    func refused(_ text: String) { #expect(ParameterizedValue(text.utf8) == nil) }

    @Test("Text is UTF-8")
    func encoding() { #expect(ParameterizedValue(Array("x; name=\"".utf8) + [0xFF, UInt8(ascii: "\"")]) == nil) }
}
