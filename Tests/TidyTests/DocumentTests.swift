import Foundation
import Testing

@Suite("Documents are tidy")
struct DocumentTests {
    /// Targets of `[text](target)` outside code blocks, with their lines.
    private func links(_ file: String) throws -> [(target: String, line: Int)] {
        var inCode = false
        var found: [(String, Int)] = []
        for (index, line) in try Repository.lines(file).enumerated() {
            if line.hasPrefix("```") { inCode.toggle() }
            guard !inCode else { continue }
            var rest = line
            while let start = rest.range(of: "](") {
                rest = rest[start.upperBound...]
                found.append((String(rest.prefix { $0 != ")" }), index + 1))
            }
        }
        return found
    }

    @Test("Every relative link leads to a file, every fragment to a heading")
    func links() throws {
        for file in Repository.markdown {
            for (target, line) in try links(file) where !target.contains("://") && !target.hasPrefix("mailto:") {
                let parts = target.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
                let folder = (file as NSString).deletingLastPathComponent
                let path = parts[0].isEmpty ? file : ("/\(folder)/\(parts[0])" as NSString).standardizingPath
                let exists = FileManager.default.fileExists(atPath: Repository.root.appendingPathComponent(path).path)
                #expect(exists, "\(file):\(line): \(target)")
                guard exists, parts.count == 2, path.hasSuffix(".md") else { continue }
                let headings = try Repository.lines(path).filter { $0.hasPrefix("#") }.map(slug)
                #expect(headings.contains(String(parts[1])), "\(file):\(line): \(target)")
            }
        }
    }

    /// The fragment that a heading gets.
    private func slug(_ heading: Substring) -> String {
        let text = heading.drop { $0 == "#" }.drop { $0 == " " }.lowercased()
        return String(text.compactMap { $0 == " " ? "-" : $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" ? $0 : nil })
    }

    @Test("The code of the library's tutorials is that of the examples, which script/examples runs")
    func tutorials() throws {
        func words(_ lines: some Sequence<Substring>) -> String { lines.map { String($0.trimmed) }.joined(separator: "\n") }
        let examples = try Repository.swift.filter { $0.hasPrefix("Examples/") }.map { words(try Repository.lines($0)) }
        var count = 0
        for file in Repository.markdown where file.hasPrefix("Sources/") {
            let parts = try Repository.text(file).components(separatedBy: "```")
            guard parts[0].contains("Examples/Sources/") else { continue }
            for block in parts where block.hasPrefix("swift\n") {
                let code = words(block.dropFirst(6).dropLast().split(separator: "\n", omittingEmptySubsequences: false))
                #expect(examples.contains { $0.contains(code) }, "\(file): \(code)")
                count += 1
            }
        }
        #expect(count > 5)
    }

    @Test("No document names a path of the machine it was written on")
    func machinePaths() throws {
        for file in Repository.markdown {
            for (index, line) in try Repository.lines(file).enumerated() {
                for path in ["/wo" + "rk/", "/ro" + "ot/", "/ho" + "me/"] {
                    #expect(!line.contains(path), "\(file):\(index + 1)")
                }
            }
        }
    }

    @Test("The guide has at most 10,000 words")
    func guideLength() throws {
        let pages = try Repository.files(in: ["docs/guide"], extensions: ["md"]).map(Repository.text)
        let wordCount = pages.map { $0.split(whereSeparator: \.isWhitespace).count }.reduce(0, +)
        #expect((1...10_000).contains(wordCount))
    }

    @Test("Users' pages do not link into docs/internals")
    func internals() throws {
        let manual = Repository.files(in: ["docs/guide", "docs/reference", "docs/troubleshooting"], extensions: ["md"])
        #expect(manual.count > 20)
        for file in manual + ["README.md", "CHANGELOG.md", "SECURITY.md"] {
            for (target, line) in try links(file) {
                #expect(!target.split(separator: "/").contains("internals"), "\(file):\(line): \(target)")
            }
        }
    }

    @Test("Every page that a message, an alert or a comment names exists, with its heading")
    func namedPages() throws {
        let extensions: Set = ["swift", "h", "js", "proto", "yaml", "json", "service", "timer"]
        var count = 0
        for file in Repository.files(in: ["Sources", "Protos", "ops", "docs"], extensions: extensions) {
            for line in try Repository.lines(file) where line.has("docs/") {
                for match in line.matches(of: /(docs\/[\w\/-]+\.md)(?:#([\w-]+))?/) {
                    let headings = try? Repository.lines(String(match.1)).filter { $0.hasPrefix("#") }.map(slug)
                    let exists = match.2.map { headings?.contains(String($0)) == true } ?? (headings != nil)
                    #expect(exists, "\(file): \(match.0)")
                    count += 1
                }
            }
        }
        #expect(count > 100)
    }

    @Test("A glossary's terms are sorted, each once", arguments: ["GLOSSARY.md", "docs/reference/glossary.md"])
    func glossary(file: String) throws {
        let terms = try Repository.lines(file).filter { $0.hasPrefix("**") }.map { line in
            String(line.dropFirst(2).prefix { $0 != "*" }).lowercased()
        }
        #expect(terms.count > 20)
        #expect(terms == terms.sorted())
        #expect(Set(terms).count == terms.count)
    }
}
