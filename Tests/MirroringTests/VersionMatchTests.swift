import MetadataState
import Mirroring
import Testing

@Suite("The target's versions are found in our history by their contents")
struct VersionMatchTests {
    /// A letter is a content.
    private func contents(_ letters: String) -> [VersionContent] {
        letters.utf8.map { VersionContent(etag: EntityTag(high: 0, low: UInt64($0)), size: 1) }
    }

    private func missing(ours: String, theirs: String, isCut: Bool = false) -> String? {
        VersionMatch.ranked(ours: contents(ours), theirs: contents(theirs)[...], isCut: isCut).first.map {
            String(ours.dropFirst($0.last + 1))
        }
    }

    @Test(
        "What follows the last copy is missing",
        arguments: [
            ("abc", "abc", ""), ("abc", "a", "bc"), ("aba", "a", "ba"), ("aba", "aba", ""), ("aaa", "aa", "a"),
            // Old versions have expired on one side.
            ("cde", "abcd", "e"), ("abcde", "cd", "e"), ("abcab", "cab", ""), ("ba", "ab", "a"),
        ])
    func follows(ours: String, theirs: String, expected: String) { #expect(missing(ours: ours, theirs: theirs) == expected) }

    @Test("A last copy that we do not have matches nothing")
    func unknown() {
        #expect(missing(ours: "ab", theirs: "abx") == nil)
        #expect(missing(ours: "ab", theirs: "") == nil)
    }

    @Test("A long history that repeats itself is not copied again with every change")
    func repeating() {
        #expect(missing(ours: "ababababc", theirs: "abab", isCut: true) == "c")
        #expect(missing(ours: "ababababc", theirs: "abab") == "ababc")
    }
}
