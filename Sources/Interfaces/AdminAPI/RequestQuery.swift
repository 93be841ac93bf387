/// The parameters of a request, read as strictly as `RequestFields`.
enum RequestQuery {
    /// `name=value`, joined by `&`; none of ours needs escapes.
    static func values(of target: String, known: Set<String>) throws(AdminError) -> [String: String] {
        guard let mark = target.firstIndex(of: "?") else { return [:] }
        let text = target[target.index(after: mark)...].prefix { $0 != "#" }
        var values: [String: String] = [:]
        for pair in text.split(separator: "&") {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let name = String(parts[0])
            guard known.contains(name) else {
                throw .malformed(
                    "The parameter '\(name.prefix(64))' is unknown; valid parameters: \(known.sorted().joined(separator: ", "))."
                )
            }
            guard parts.count == 2, values[name] == nil else {
                throw .malformed("The parameter '\(name)' must have one value: \(name)=….")
            }
            values[name] = String(parts[1].prefix(64))
        }
        return values
    }
}
