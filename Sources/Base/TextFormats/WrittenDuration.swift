/// A length of time in an option or a setting, like `500ms`, `10m` or `1h30m`.
package enum WrittenDuration {
    package enum Unit: String, CaseIterable, Sendable {
        case days, hours, minutes, seconds, milliseconds

        package var symbol: String { self == .milliseconds ? "ms" : String(rawValue.prefix(1)) }

        fileprivate var length: UInt64 {
            switch self {
            case .days: 86_400_000
            case .hours: 3_600_000
            case .minutes: 60_000
            case .seconds: 1000
            case .milliseconds: 1
            }
        }

        /// Nil unless it is a whole number of this unit. Rounding could shorten a grace period, or turn it off.
        package func count(inMilliseconds total: UInt64) -> Int? {
            total.isMultiple(of: length) ? Int(exactly: total / length) : nil
        }
    }

    /// For error messages.
    package static let form = "a whole number with a unit, like 500ms, 30s, 10m, 1h30m or 90d"

    package static func milliseconds(_ text: String) -> UInt64? {
        var (rest, sum) = (text.dropFirst(text.first == "+" ? 1 : 0), UInt64(0))
        repeat {
            let digits = rest.prefix { $0.isNumber }
            let symbol = rest.dropFirst(digits.count).prefix { !$0.isNumber }
            guard let count = UInt32(digits), let unit = Unit.allCases.first(where: { $0.symbol == symbol }), sum < 1 << 62
            else {
                return nil
            }
            sum += UInt64(count) * unit.length
            rest = rest.dropFirst(digits.count + symbol.count)
        } while !rest.isEmpty
        return sum
    }

    /// Exact, and as it can be typed.
    package static func text(milliseconds: UInt64) -> String {
        let unit = Unit.allCases.first { milliseconds >= $0.length && milliseconds.isMultiple(of: $0.length) }
        return unit.map { "\(milliseconds / $0.length)\($0.symbol)" } ?? "0s"
    }
}
