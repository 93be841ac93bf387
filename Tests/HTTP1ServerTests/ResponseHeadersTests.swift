import HTTP1Server
import Testing

@Suite("Headers of a response") struct ResponseHeadersTests {
    @Test("They are read back as a client reads them", arguments: ["", "a: b", " ü\t", String(repeating: "x", count: 5000)])
    func readBack(value: String) {
        var headers: HTTPResponseHeaders = ["First": value, "Second": "1", "FIRST": "again"]
        #expect(headers["first"] == [value, "again"])
        headers.replaceOrAdd(name: "second", value: "2")
        #expect(headers == ["First": value, "FIRST": "again", "second": "2"])
    }

    @Test("Neither a name nor a value begins another line") func lineEnds() {
        let headers: HTTPResponseHeaders = ["A\r\nB": "c\nD: e"]
        #expect(headers.map { [$0.name, $0.value] } == [["A  B", "c D: e"]])
    }

    @Test("A control character becomes a space wherever it stands", arguments: [0, 6, 7, 8, 15, 20])
    func controlCharacters(otherCount: Int) {
        for code in UInt8.min...UInt8.max {
            let sent = String(Unicode.Scalar(code))
            let kept = (code < 0x20 && code != 0x09) || code == 0x7F ? " " : sent
            for place in 0...otherCount {
                let (before, after) = (String(repeating: "~", count: place), String(repeating: "!", count: otherCount - place))
                let headers: HTTPResponseHeaders = ["Names": "other", "Name": before + sent + after]
                let expected = before + kept + after
                #expect(headers.first(name: "name") == expected)
            }
        }
    }

    @Test("What the server says itself is not added", arguments: ["Connection", "content-length", "DATE", "Transfer-Encoding"])
    func serversOwn(name: String) {
        #expect(HTTPResponseHeaders([(name, "1")]).isEmpty)
    }
}
