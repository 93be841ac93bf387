import Extraction
import MetadataState
import Testing

struct RelativePathTests {
    @Test(
        "A key that could leave the directory, or share a path with another, has no path",
        arguments: [
            "..", "../a", "a/../../b", "a/..", "a/../", "/etc/a", "/", "a//b", "./a", "a/.", "a\0b", ".rustfs-extract-00",
            String(repeating: "é", count: 128), String(repeating: "a", count: 256) + "/b",
        ])
    func refused(key: String) throws {
        let parsed = try ObjectKey(Array(key.utf8))
        #expect(throws: ExtractionRefusal.self) { try RelativePath(parsed) }
    }

    @Test(
        "Other keys keep their names",
        arguments: [
            ("a", [], "a"), ("a/b/", ["a", "b"], nil), ("..a/...", ["..a"], "..."), (#"..\a"#, [], #"..\a"#),
            ("a/\u{301}b", ["a"], "\u{301}b"),
        ] as [(String, [String], String?)])
    func kept(key: String, folders: [String], file: String?) throws {
        let path = try RelativePath(ObjectKey(Array(key.utf8)))
        #expect(path.folders == folders && path.file == file)
    }
}
