import MetadataState
import Migration
import Testing
import TextFormats

@Suite("Delimiters at other servers")
struct SourceFoldingTests {
    private func folding(_ prefix: String, _ delimiter: String, after start: String = "") -> SourceFolding {
        SourceFolding(prefix: Array(prefix.utf8), delimiter: Array(delimiter.utf8), startAfter: Array(start.utf8))
    }

    @Test("The source is given no delimiter but the slash, and goes on behind the last folder")
    func queries() {
        let expected: [[String: String?]?] = [
            ["delimiter": "/", "start-after": "a/"], ["start-after": "a-\u{10FFFF}"], ["prefix": "a-", "start-after": "a-1"],
            ["prefix": "b"], nil,
        ]
        let asked = [
            folding("", "/", after: "a/"), folding("", "-", after: "a-1"), folding("a-", "-", after: "a-1"),
            folding("b", "-", after: "a"), folding("b", "-", after: "c"),
        ]
        #expect(asked.map(\.query) == expected)
    }

    @Test("Half a character is not sent as another one")
    func halfCharacter() {
        let expected: [String: String?] = ["start-after": "a"]
        #expect(SourceFolding(prefix: [], delimiter: [0xC3], startAfter: [0x61, 0xC3]).query == expected)
    }

    @Test("Keys are folded here, and what lies before the start is left out")
    func folded() throws {
        let entries = ["a--1", "a--2", "b", "c--1", "c--2", "c-3"].map {
            "<Contents><Key>\($0)</Key><Size>1</Size><LastModified>2020-01-01T00:00:00Z</LastModified></Contents>"
        }
        let page = try SourcePage(try XMLReader.read(Array("<ListBucketResult>\(entries.joined())</ListBucketResult>".utf8)))
        let (objects, folders) = folding("", "--", after: "a--").fold(page)
        #expect(objects.map(\.key.description) == ["b", "c-3"])
        #expect(folders == [Array("c--".utf8)])
    }
}
