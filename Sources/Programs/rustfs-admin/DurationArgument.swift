import ArgumentParser
import TextFormats

/// A `WrittenDuration` as the value of an option.
enum DurationArgument {
    static func help(_ text: String) -> ArgumentHelp { ArgumentHelp(text, valueName: "duration") }

    static func milliseconds(_ text: String) throws -> UInt64 {
        guard let total = WrittenDuration.milliseconds(text) else { throw ValidationError("Use \(WrittenDuration.form).") }
        return total
    }

    static func seconds(_ text: String) throws -> Int { try count(text, of: .seconds) }

    static func days(_ text: String) throws -> UInt64 { UInt64(try count(text, of: .days)) }

    static func text(_ milliseconds: UInt64) -> String { WrittenDuration.text(milliseconds: milliseconds) }

    /// An option that counts in one unit also takes a plain number.
    private static func count(_ text: String, of unit: WrittenDuration.Unit) throws -> Int {
        if let count = Int(text), count >= 0 { return count }
        guard let count = unit.count(inMilliseconds: try milliseconds(text)) else {
            throw ValidationError("Use a whole number of \(unit.rawValue).")
        }
        return count
    }
}
