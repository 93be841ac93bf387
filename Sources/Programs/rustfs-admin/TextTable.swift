import TextFormats

/// A table for people: columns as wide as they must be, two blanks between them, numbers to the right.
struct TextTable {
    enum Alignment { case left, right }

    let columns: [(title: String, alignment: Alignment)]
    private(set) var rows: [[String]] = []

    init(_ columns: [(title: String, alignment: Alignment)]) {
        self.columns = columns
    }

    /// - Precondition: as many cells as there are columns.
    mutating func add(_ row: [String]) {
        precondition(row.count == columns.count, "a cell for each column")
        rows.append(row.map(\.printable))
    }

    var lines: [String] {
        let all = [columns.map(\.title)] + rows
        let widths = columns.indices.map { column in all.map { $0[column].count }.max() ?? 0 }
        return all.map { row in
            var line = ""
            for (column, cell) in row.enumerated() {
                let padding = String(repeating: " ", count: widths[column] - cell.count)
                line += (column == 0 ? "" : "  ") + (columns[column].alignment == .left ? cell + padding : padding + cell)
            }
            while line.last == " " { line.removeLast() }
            return line
        }
    }
}

/// Amounts in words.
enum Amount {
    /// By default in powers of ten, as disks are sold.
    static func bytes(_ count: UInt64, isBinary: Bool = false) -> String {
        var value = Double(count)
        let base: Double = isBinary ? 1024 : 1000
        for unit in isBinary ? ["B", "KiB", "MiB", "GiB"] : ["B", "kB", "MB", "GB"] {
            if value < base { return unit == "B" ? "\(count) B" : "\(rounded(value)) \(unit)" }
            value /= base
        }
        return "\(rounded(value)) \(isBinary ? "TiB" : "TB")"
    }

    /// Reads a size like `512`, `10GiB` or `1.5 TB`, rounded down to whole bytes.
    static func byteCount(_ text: String) -> UInt64? {
        let number = text.prefix { $0.isNumber || $0 == "." }
        var unit = text.dropFirst(number.count).drop { $0 == " " }.lowercased()
        if unit.last == "b" { unit.removeLast() }
        var factors: [String: UInt128] = ["": 1]
        var (decimal, binary): (UInt128, UInt128) = (1, 1)
        for letter in ["k", "m", "g", "t", "p"] {
            decimal *= 1000
            binary *= 1024
            (factors[letter], factors["\(letter)i"]) = (decimal, binary)
        }
        let parts = number.split(separator: ".", omittingEmptySubsequences: false)
        guard let factor = factors[unit], parts.count <= (unit.isEmpty ? 1 : 2),
            let digits = UInt64(parts.joined(separator: ""))
        else { return nil }
        var count = UInt128(digits) * factor
        for _ in parts.dropFirst().first ?? "" { count /= 10 }
        return UInt64(exactly: count)
    }

    static func duration(milliseconds: UInt64) -> String {
        let seconds = Double(milliseconds) / 1000
        let units: [(name: String, seconds: Double)] = [("d", 86_400), ("h", 3600), ("min", 60)]
        let unit = units.first { $0.seconds <= seconds } ?? (name: "s", seconds: 1)
        return "\(rounded(seconds / unit.seconds)) \(unit.name)"
    }

    static func count(_ count: some BinaryInteger, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }

    static func nodes(_ ids: [UInt64]) -> String { ids.isEmpty ? "–" : ids.map { "\($0)" }.joined(separator: ",") }

    private static func rounded(_ value: Double) -> String { "\((value * 10).rounded() / 10)" }

    static func orUnknown(_ value: (some CustomStringConvertible)?) -> String { value.map { "\($0)" } ?? "–" }
}
