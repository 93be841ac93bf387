import Authorization
import Extraction
import MetadataState
import Testing

/// A history is written oldest first, with a letter for each content and `-` for a delete marker.
struct KeyPlanTests {
    private static func fingerprint(_ letter: UInt8) -> UInt64 {
        letter == UInt8(ascii: "-") ? PlannedVersion.marker : UInt64(letter)
    }

    private static func history(_ text: String) -> [PlannedVersion] {
        text.utf8.enumerated().map {
            PlannedVersion(
                id: .version(CommitPosition(index: UInt64($0 + 1), offset: 0)), size: 1, fingerprint: fingerprint($1),
                modifiedMilliseconds: UInt64($0 + 1))
        }
    }

    private static func target(_ text: String) -> TargetKey {
        var target = TargetKey()
        target.fingerprints = text.utf8.map(fingerprint)
        return target
    }

    private static func text(_ versions: [PlannedVersion]) -> String {
        String(decoding: versions.map { $0.fingerprint == 0 ? UInt8(ascii: "-") : UInt8($0.fingerprint) }, as: UTF8.self)
    }

    @Test(
        "What is missing is written, and what is current is covered only on request",
        arguments: [
            ("a", "", ExtractionOutcome.bringBack, "a"), ("a", "-", .bringBack, "a"), ("a", "a", .present, ""),
            ("a", "x", .replace, "a"), ("ab-c", "", .bringBack, "ab-c"), ("--a--", "", .bringBack, "a-"),
            ("-", "", .present, ""),
            ("ab", "ab", .present, ""), ("ab", "ab-", .bringBack, "b"), ("ab", "b-", .bringBack, "ab"),
            ("ab", "abx", .replace, "b"), ("ab", "aba", .replace, "b"), ("ab", "b", .replace, "ab"), ("a-", "a-", .present, ""),
            ("ab-", "b-", .bringBack, "a-"), ("a-", "x", .kept, ""), ("a-", "a-a", .kept, ""),
        ])
    func plans(saved: String, there: String, outcome: ExtractionOutcome, written: String) {
        let plan = KeyPlan(Self.history(saved), over: Self.target(there), overwrites: true)
        #expect(plan.outcome == outcome && Self.text(plan.versions) == written)
        let careful = KeyPlan(Self.history(saved), over: Self.target(there), overwrites: false)
        #expect(outcome == .replace ? careful.outcome == .kept && careful.versions.isEmpty : careful == plan)
    }

    @Test(
        "A run that stops after any version is finished by the next", arguments: ["abc", "a-b-", "aaa", "aba-a"], ["", "x-"])
    func resuming(saved: String, before: String) {
        for count in 0...saved.count {
            var target = Self.target(before + saved.prefix(count))
            target.newestMilliseconds = UInt64(count)
            let plan = KeyPlan(Self.history(saved), over: target, overwrites: false)
            #expect(saved.prefix(count) + Self.text(plan.versions) == saved, "after \(count)")
        }
    }

    @Test("An original that is current again is not taken for an interrupted copy")
    func original() {
        var (saved, target) = (Self.history("ab"), Self.target("a"))
        (target.newestId, target.newestMilliseconds) = (saved[0].id.text, 1)
        #expect(KeyPlan(saved, over: target, overwrites: false).outcome == .kept)
        saved.removeLast()
        #expect(KeyPlan(saved, over: target, overwrites: false).outcome == .present)
    }

    @Test("The same content with another time is not taken for an interrupted copy", arguments: ["ab", "a-"])
    func rewritten(saved: String) {
        var target = Self.target("a")
        target.newestMilliseconds = 9
        let careful = KeyPlan(Self.history(saved), over: target, overwrites: false)
        #expect(careful.outcome == .kept && careful.versions.isEmpty && !careful.isInterrupted)
        let plan = KeyPlan(Self.history(saved), over: target, overwrites: true)
        #expect(Self.text(plan.versions) == (saved == "ab" ? "b" : ""))
    }

    @Test("A noncurrent null version is destroyed only on request")
    func hiddenNull() {
        var target = Self.target("-")
        target.hasHiddenNull = true
        #expect(KeyPlan(Self.history("a"), over: target, overwrites: false).outcome == .kept)
        #expect(KeyPlan(Self.history("a"), over: target, overwrites: true).outcome == .replace)
    }
}
