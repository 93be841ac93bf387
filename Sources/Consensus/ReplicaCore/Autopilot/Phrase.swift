import Raft

/// Parts of the sentences that operators read.
enum Phrase {
    /// The two largest units, as in "9m 30s".
    static func duration(_ milliseconds: UInt64) -> String {
        let units: [(name: String, size: UInt64)] = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1000)]
        var rest = milliseconds
        var parts: [String] = []
        for unit in units.drop(while: { $0.size > milliseconds }).prefix(2) {
            if rest >= unit.size { parts.append("\(rest / unit.size)\(unit.name)") }
            rest %= unit.size
        }
        return parts.isEmpty ? "\(milliseconds)ms" : parts.joined(separator: " ")
    }

    static func count(_ count: Int, _ noun: String) -> String { count == 1 ? "1 \(noun)" : "\(count) \(noun)s" }

    /// "node 4", or "nodes 4, 5 and 6".
    static func nodes(_ nodes: [NodeID]) -> String {
        let names = nodes.sorted().map(\.description)
        guard let last = names.last else { return "no node" }
        return names.count == 1 ? "node \(last)" : "nodes \(names.dropLast().joined(separator: ", ")) and \(last)"
    }
}
