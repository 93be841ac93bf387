import Migration
import MigrationCopy
import Testing
import TextFormats

@Suite("Histories in another maker's store")
struct ForeignHistoryTests {
    /// - Parameter entries: oldest first. Each is a letter for its content or `-` for a delete marker, and the second of its time.
    private func history(_ entries: String, key: String = "k", size: Int = 1) throws -> [SourceVersion] {
        let elements = entries.split(separator: " ").map { entry -> String in
            let name = entry.hasPrefix("-") ? "DeleteMarker" : "Version"
            return
                "<\(name)><Key>\(key)</Key><VersionId>\(entry)</VersionId><Size>\(size)</Size><ETag>\(entry.prefix(1))</ETag>"
                + "<LastModified>2020-01-01T00:00:0\(entry.suffix(1)).000Z</LastModified></\(name)>"
        }
        let document = try XMLReader.read(Array("<ListVersionsResult>\(elements.joined())</ListVersionsResult>".utf8))
        return try SourcePage(document, isInOrder: true).versions
    }

    private func text(_ history: [SourceVersion]) -> String { history.compactMap(\.id).joined(separator: " ") }

    @Test(
        "Delete markers that hide nothing are left out, and MinIO gets only the newest state of a folder",
        arguments: [
            ("k", "-1 a2 -3 -4 b5", StoreMaker.other, "a2 -3 b5"), ("k", "-1", .other, ""), ("k/", "a1 b2", .other, "a1 b2"),
            ("k/", "a1 b2", .minIO, "b2"), ("k/", "a1 -2", .minIO, ""), ("k", "a1 -2", .minIO, "a1 -2"),
        ])
    func keepable(key: String, entries: String, maker: StoreMaker, kept: String) throws {
        #expect(text(ForeignHistory.keepable(try history(entries, key: key), by: maker)) == kept)
    }

    @Test(
        "Copies of one time take the order of their originals, but the current one stays",
        arguments: [
            ("-7 a7 b7 c7", "a7 -7 b7 c7"), ("b7 -7 a7 c7", "a7 -7 b7 c7"), ("-6 a7 b7 c7", "-6 a7 b7 c7"),
            ("a7 -7 c7 b7", "a7 -7 c7 b7"), ("-7 x7 y7 z7", "x7 -7 y7 z7"), ("", ""),
        ])
    func arranged(present: String, expected: String) throws {
        #expect(text(ForeignHistory.arranged(try history(present), like: try history("a1 -2 b3 c4"))) == expected)
    }

    @Test("Keys that MinIO would hide or rename are found")
    func objections() throws {
        var keys = MinIOKeys()
        let all = ["/a", "a", "a", "a-b", "a-b/c", "a/", "a/b", "a/b/c", "ab/c", "d/", "d/e", "e__XLDIR__"]
        let refused = try all.filter { keys.objection(to: try history("a1", key: $0)) != nil }
        #expect(refused == ["/a", "a-b/c", "a/", "a/b", "a/b/c", "e__XLDIR__"])
        #expect(keys.objection(to: try history("a1 b2", key: "f/")) != nil)
        #expect(keys.objection(to: try history("a1 b2", key: "g/", size: 0)) == nil)
    }
}
