package import KeyValueStore

extension StoreCheck.Outcome {
    /// - Parameter pause: see `StateChecker.check`.
    package init(checking reader: some KeyValueReader, pause: @escaping () -> Bool = { true }) {
        do throws(MetadataStoreFailure) {
            let report = try StateChecker.check(reader, pause: pause)
            let more = report.problemCount > 1 ? " (and \(report.problemCount - 1) more)" : ""
            self = report.problems.first.map { .damaged(Self.withoutKey($0) + more) } ?? .sound
        } catch { self = error.isDamage ? .damaged(error.description) : .failed(error.description) }
    }

    /// A problem reads `FAMILY KEY: TEXT`. The key is a user's data, and the finding goes to the log and the public status.
    private static func withoutKey(_ problem: String) -> String {
        guard let colon = problem.firstIndex(of: ":") else { return problem }
        return String(problem[..<colon].prefix { $0 != " " } + problem[colon...])
    }
}
