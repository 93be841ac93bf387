import ArgumentParser

/// A length of time like `500ms`, `10m` or `1h30m`.
enum DurationArgument {
    private static let units: [(name: String, milliseconds: UInt64)] = [
        ("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1000), ("ms", 1),
    ]

    static func help(_ text: String) -> ArgumentHelp { ArgumentHelp(text, valueName: "duration") }

    static func milliseconds(_ text: String) throws -> UInt64 {
        var (rest, sum) = (text[...], UInt64(0))
        repeat {
            let digits = rest.prefix { $0.isNumber }
            let name = rest.dropFirst(digits.count).prefix { !$0.isNumber }
            guard let count = UInt32(digits), let unit = units.first(where: { $0.name == name }), sum < 1 << 62 else {
                throw ValidationError("Use a whole number with a unit, like 500ms, 30s, 10m, 72h or 30d.")
            }
            sum += UInt64(count) * unit.milliseconds
            rest = rest.dropFirst(digits.count + name.count)
        } while !rest.isEmpty
        return sum
    }

    /// Exact, and as it can be typed.
    static func text(_ milliseconds: UInt64) -> String {
        let unit = units.first { milliseconds >= $0.milliseconds && milliseconds.isMultiple(of: $0.milliseconds) }
        return unit.map { "\(milliseconds / $0.milliseconds)\($0.name)" } ?? "0s"
    }
}
