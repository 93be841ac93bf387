import Testing
import TextFormats

@Suite("Dates in headers and documents")
struct TimestampsTests {
    @Test(
        "Dates of headers are read in every form that RFC 9110 names",
        arguments: [
            ("Sun, 06 Nov 1994 08:49:37 GMT", 784_111_777_000), ("Sunday, 06-Nov-94 08:49:37 GMT", 784_111_777_000),
            ("Sun Nov  6 08:49:37 1994", 784_111_777_000), ("1994-11-06T08:49:37Z", 784_111_777_000),
            ("1994-11-06T08:49:37.250Z", 784_111_777_250), ("1994-11-06T10:49:37+02:00", 784_111_777_000),
            ("Thu, 29 Feb 2024 00:00:00 GMT", 1_709_164_800_000), ("Thu, 01 Jan 1970 00:00:00 GMT", 0),
            ("Wed, 29 Feb 2023 00:00:00 GMT", nil), ("Sun, 06 Nov 1994 24:00:00 GMT", nil), ("yesterday", nil), ("", nil),
            ("Sun, 06 Nov 1994 08:49:37 CET", nil), ("Sun, 06 Abc 1994 08:49:37 GMT", nil), ("1994-11-06", nil),
            ("1994-11-06T08:49:37", nil), ("1994-11-06T08:49:37.Z", nil), ("1994-13-06T08:49:37Z", nil), ("-1", nil),
        ] as [(String, UInt64?)])
    func date(text: String, milliseconds: UInt64?) {
        #expect(HTTPDate.milliseconds(text) == milliseconds)
    }

    @Test("Dates are written as headers and documents have them, and are read back")
    func writtenDates() {
        #expect(HTTPDate.text(milliseconds: 784_111_777_999) == "Sun, 06 Nov 1994 08:49:37 GMT")
        #expect(ISODate.text(milliseconds: 1_795_499_050_000) == "2026-11-24T05:44:10.000Z")
        #expect(ISODate.text(seconds: 1_795_499_050) == "2026-11-24T05:44:10Z")
        #expect(HTTPDate.text(milliseconds: .max) == "Fri, 31 Dec 9999 23:59:59 GMT")
        // Every day of two leap cycles, at a moment of its own.
        for day in 0..<3000 as Range<UInt64> {
            let moment = day * 86_400_000 * 9 + day * 1_001
            #expect(ISODate.milliseconds(ISODate.text(milliseconds: moment)) == moment)
            #expect(HTTPDate.milliseconds(HTTPDate.text(milliseconds: moment)) == moment / 1000 * 1000)
        }
    }
}
