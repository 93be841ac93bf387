import Foundation
import Testing

@Suite("Cluster versions below 14 are confined to the code that reads stored data")
struct ClusterVersionTests {
    /// The files that may name one, and why.
    static let excused = [
        "ClusterVersion.swift": "It defines the first version.",
        "ApplyRules.swift": "It has the rules for old entries.",
        "ReplicatedStateMachine.swift": "Every log begins at the first version.",
        "ApplyReport.swift": "An empty state is at the first version.",
        "DirectorySurvey.swift": "It reads the versions in the directories' marks.",
    ]

    private static let number = #"([0-9]|1[0-3])\b"#
    private static let pattern =
        #"ClusterVersion(\.first\b|\(\#(number))|[vV]ersion (<|<=|>|>=|==|!=|=|\?\?) \.first\b"#
        + #"|\b(clusterV|v)ersion\.rawValue (<|<=|>|>=|==|!=) \#(number)"#

    @Test("Only those files name one")
    func confined() throws {
        var found: Set<String> = []
        for file in Repository.sources where !file.hasPrefix("Sources/Testing/") {
            let lines = try Repository.lines(file).filter { $0.has("ersion") && !$0.isComment }
            if lines.contains(where: { $0.range(of: Self.pattern, options: .regularExpression) != nil }) {
                found.insert(URL(fileURLWithPath: file).lastPathComponent)
            }
        }
        #expect(found == Set(Self.excused.keys))
    }

    @Test("No other one has a name")
    func unnamed() throws {
        let lines = try Repository.lines("Sources/Storage/MetadataState/ClusterVersion.swift")
        let numbers = lines.filter { $0.has("static let") }.map { Int($0.drop { $0 != "(" }.filter(\.isNumber)) ?? 0 }
        #expect(numbers.filter { $0 < 14 } == [1])
    }
}
