import Foundation
import SimulationKit
import Testing

/// A row of docs/internals/named-cases.md.
struct NamedCase: Sendable, CustomTestStringConvertible {
    /// Of the nearest row above that has one.
    let title: String
    /// A transcript's name, or `Suite.function`.
    let test: String
    /// Relative to the repository's root.
    let file: String
    let mutant: String

    var testDescription: String { "\(title): \(test), \(mutant)" }
    var isTranscript: Bool { file.hasSuffix(".txt") }

    private static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(path: "../..")
        .standardizedFileURL

    static func text(_ path: String) -> String? {
        try? String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    static let all: [NamedCase] = {
        var cases: [NamedCase] = []
        for line in (text("docs/internals/named-cases.md") ?? "").split(separator: "\n") where line.contains("](../../Tests/") {
            let cells = line.split(separator: "|", omittingEmptySubsequences: false).map {
                $0.trimmingCharacters(in: .whitespaces)
            }
            guard cells.count == 5, let link = cells[2].firstRange(of: "](../../") else { continue }
            cases.append(
                NamedCase(
                    title: cells[1].isEmpty ? cases.last?.title ?? "" : cells[1],
                    test: cells[2][..<link.lowerBound].filter { !"[`".contains($0) },
                    file: String(cells[2][link.upperBound...].dropLast()), mutant: cells[3].filter { $0 != "`" }))
        }
        return cases
    }()
}

@Suite("The table of named cases is true")
struct NamedCaseTableTests {
    @Test("It has the cases that it had, and more")
    func notEmpty() {
        #expect(Set(NamedCase.all.map(\.title)).count >= 47)
    }

    @Test("The test exists", arguments: NamedCase.all)
    func testExists(named: NamedCase) throws {
        let text = try #require(NamedCase.text(named.file))
        guard !named.isTranscript else { return }
        let parts = named.test.split(separator: ".")
        try #require(parts.count == 2)
        #expect(text.contains("struct \(parts[0])") && text.contains("func \(parts[1])("))
    }

    /// `script/mutants` runs them: here only the names are compared.
    @Test("Every bug that is named exists, and something must find each one")
    func bugs() throws {
        let patch = try #require(NamedCase.text("Mutants/switches.patch"))
        var existing: Set<Substring> = []
        for line in patch.split(separator: "\n") where line.hasPrefix("+    case ") && line.hasSuffix("\"") {
            existing.insert(line.split(separator: "\"")[1])
        }
        #expect(existing.count >= 72)
        let others = try #require(NamedCase.text("Mutants/found-by.txt")).split(separator: "\n").filter { !$0.hasPrefix("#") }
        let named = Set(NamedCase.all.map { Substring($0.mutant) })
        #expect(named.union(others.map { $0.prefix { $0 != " " } }) == existing)
    }

    @Test("Every transcript of a case is in the table, or shows what no bug breaks")
    func everyTranscript() {
        let others = [
            "apply-goes-on-after-a-restart", "election-lost-connection", "flow-uncommitted-proposals-are-bounded",
            "membership-removed-leader-steps-down", "read-late-confirmation", "read-on-a-follower",
            "snapshot-slower-than-the-log-is-kept",
        ]
        let named = Set(NamedCase.all.filter(\.isTranscript).map(\.test))
        let all = TranscriptFiles.list("Transcripts").map { String($0.dropFirst("Transcripts/".count).dropLast(".txt".count)) }
        #expect(Set(all) == named.union(others))
    }
}
