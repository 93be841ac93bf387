import AccessPolicy
import RandomTestKit
import Testing

@Suite("Wildcards")
struct WildcardTests {
    /// By the definition: for each beginning of the pattern, which beginnings of the text it matches.
    private func matches(_ pattern: some StringProtocol, _ text: some StringProtocol) -> Bool {
        let text = Array(text)
        var matched = [true] + text.map { _ in false }
        for symbol in pattern {
            let before = matched
            for length in matched.indices {
                matched[length] =
                    if symbol == "*" {
                        before[length] || length > 0 && matched[length - 1]
                    } else {
                        length > 0 && before[length - 1] && (symbol == "?" || symbol == text[length - 1])
                    }
            }
        }
        return matched[text.count]
    }

    /// Long ones and many do not fit into one word.
    @Test(
        "Random texts match random patterns as the definition says", arguments: [(3000, 8, 1), (300, 200, 1), (1000, 30, 12)])
    func random(count: Int, lengthMax: Int, patternCount: Int) throws {
        var random = SplitMix64(seed: 7)
        var matchCount = 0
        for _ in 0..<count {
            let text = (0..<random.below(lengthMax)).map { _ in random.pick(["a", "a", "a", "é"]) }
            let patterns = (0..<patternCount).map { _ in
                // A part of the text, so that there is something to find.
                let start = random.below(text.count + 1)
                let part = text[start..<random.below(text.count - start + 1) + start]
                return "*" + part.map { random.chance(80) ? $0 : random.pick(["?", "*", "é"]) }.joined()
                    + (random.chance(100 / patternCount) ? random.pick(["*", "", "b*"]) : "b*")
            }
            let holds = try Fixtures.holds(
                "'StringLike':{'aws:UserAgent':['\(patterns.joined(separator: "','"))']}",
                [ContextKey(.userAgent): .text(text.joined())])
            #expect(holds == patterns.contains { matches($0, text.joined()) }, "\(patterns) \(text)")
            matchCount += holds ? 1 : 0
        }
        #expect(matchCount > count / 10 && matchCount < count * 9 / 10)
    }

    @Test("Letters between two wildcards overlap neither end", arguments: ["a*a*", "*a*a", "ab*ba*ab", "*aab*", "a*?b*"])
    func middle(pattern: String) throws {
        let condition = "'StringLike':{'aws:UserAgent':'\(pattern)'}"
        for number in 2..<128 {
            let text = String(number, radix: 2).dropFirst().map { $0 == "0" ? "a" : "b" }.joined()
            let holds = try Fixtures.holds(condition, [ContextKey(.userAgent): .text(text)])
            #expect(holds == matches(pattern, text), "\(text)")
        }
    }

    @Test("A ? is a character, wherever it stands", arguments: [1, 63, 64, 65, 127, 128, 129])
    func characters(count: Int) throws {
        let condition = "'StringLike':{'aws:UserAgent':'\(String(repeating: "?", count: count))'}"
        for (length, isMatch) in [(count - 1, false), (count, true), (count + 1, false)] {
            let text = String(repeating: "é", count: length)
            #expect(try Fixtures.holds(condition, [ContextKey(.userAgent): .text(text)]) == isMatch)
        }
    }

    @Test("Actions match as names in any case do")
    func actions() throws {
        var random = SplitMix64(seed: 8)
        for _ in 0..<40 {
            let name = random.pick(Action.allCases).name
            let characters = name.dropFirst(name.prefix { $0 != ":" }.count + 1).map { character in
                random.chance(8) ? "*" : random.chance(20) ? "?" : random.chance(50) ? character.uppercased() : "\(character)"
            }
            let service = name.prefix { $0 != ":" }
            let pattern = characters.joined()
            let policy = try Fixtures.policy(.identity, "{'Effect':'Allow','Action':'\(service):\(pattern)','Resource':'*'}")
            let allowed = Action.allCases.filter { action in
                let request = Request(
                    principal: Fixtures.alice, action: action, resource: "*", resourceAccount: Fixtures.account)
                return Policies(identity: [policy]).decide(request) { _ in nil }.isAllowed
            }
            #expect(
                allowed
                    == Action.allCases.filter {
                        matches(pattern.lowercased(), $0.name.lowercased().dropFirst(service.count + 1))
                            && $0.name.hasPrefix(service)
                    }, "\(pattern)")
        }
    }

    @Test("The table has the names of the service authorization reference")
    func names() {
        for name in ["s3:GetObject", "s3:GetBucketCORS", "s3:ListAllMyBuckets", "iam:CreateUser", "sts:GetCallerIdentity"] {
            #expect(Action(name: name)?.name == name)
        }
        #expect(Action(name: "s3:listbucket") == .listBucket)
        #expect(Action(name: "s3:ListObjects") == nil)
        #expect(Action.allCases.allSatisfy { Action(name: $0.name) == $0 && $0.name.utf8.count < 64 })
    }
}
