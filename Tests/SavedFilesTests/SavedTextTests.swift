import Glibc
import SavedFiles
import Testing

@Suite("Text as editors save it")
struct SavedTextTests {
    private static func utf16(_ text: String, isBigEndian: Bool) -> [UInt8] {
        text.utf16.map { isBigEndian ? $0.byteSwapped : $0 }.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    }

    @Test("UTF-8, and UTF-16 with a byte order mark, give the same text", arguments: ["", "a", "key: é😀\r\n"])
    func encodings(text: String) throws {
        let marked = "\u{FEFF}" + text
        let ways = [
            Array(text.utf8), Array(marked.utf8), Self.utf16(marked, isBigEndian: false), Self.utf16(marked, isBigEndian: true),
        ]
        for bytes in ways { #expect(try SavedFile(bytes: bytes).text() == text) }
    }

    @Test("A pipe is read like a file")
    func fromPipe() throws {
        var ends: [Int32] = [0, 0]
        try #require(pipe(&ends) == 0)
        defer { close(ends[0]) }
        let bytes = Self.utf16("\u{FEFF}secret", isBigEndian: false)
        #expect(write(ends[1], bytes, bytes.count) == bytes.count)
        close(ends[1])
        #expect(try SavedFile(descriptor: ends[0], byteCountMax: 100).text() == "secret")
    }

    @Test("A byte that is not UTF-8 is refused with its place")
    func latin1() {
        let file = SavedFile(bytes: Array("é\r\nü: ".utf8) + [0xE4, 0x0A])
        let problem = #expect(throws: SavedFile.Problem.self) { try file.text() }
        #expect(problem?.description == "is not UTF-8 text (line 2, column 4); save it as UTF-8")
    }

    static let unreadable: [[UInt8]] = [
        [0xFF, 0xFE, 0x61, 0, 0x0A], [0xFF, 0xFE, 0, 0xD8], [0x61, 0, 0x62, 0], [0, 0x61, 0, 0x62], [0, 0, 0, 0xFE],
    ]

    @Test("UTF-16 that is damaged or has no byte order mark is refused, not misread", arguments: unreadable)
    func refused(bytes: [UInt8]) {
        let problem = #expect(throws: SavedFile.Problem.self) { try SavedFile(bytes: bytes).text() }
        #expect(problem?.description == "is not UTF-8 text; save it as UTF-8")
    }
}
