import TextFormats

/// Times as policies write them: the W3C's profile of ISO 8601, from a year to a fraction of a second, or seconds since 1970.
package enum Timestamp {
    package static func seconds(_ text: String) -> Double? {
        // Four digits are a year, any other number is an epoch.
        if text.utf8.count != 4, text.utf8.allSatisfy({ $0.isDigit }) { return Double(decimal: text) }
        var rest = text.utf8[...]
        guard let year = number(&rest, digits: 4) else { return nil }
        var (month, day) = (1, 1)
        if take("-", &rest) {
            guard let written = number(&rest, digits: 2), (1...12).contains(written) else { return nil }
            month = written
            if take("-", &rest) {
                guard let written = number(&rest, digits: 2), written >= 1, written <= dayCount(year, month) else { return nil }
                day = written
                if take("T", &rest) {
                    guard let seconds = timeOfDay(&rest), rest.isEmpty else { return nil }
                    return Double(days(year, month, day) * 86_400) + seconds
                }
            }
        }
        return rest.isEmpty ? Double(days(year, month, day) * 86_400) : nil
    }

    /// `hh:mm`, seconds and their fraction if they are there, and the zone, which is not optional.
    private static func timeOfDay(_ rest: inout Substring.UTF8View) -> Double? {
        guard let hour = number(&rest, digits: 2), hour < 24, take(":", &rest),
            let minute = number(&rest, digits: 2), minute < 60
        else { return nil }
        var seconds = Double(hour * 3600 + minute * 60)
        if take(":", &rest) {
            guard let second = number(&rest, digits: 2), second <= 60 else { return nil }
            seconds += Double(second)
            if take(".", &rest) {
                let digits = rest.prefix { $0.isDigit }
                guard let fraction = Double(decimal: "0." + String(Substring(digits))), !digits.isEmpty else { return nil }
                seconds += fraction
                rest = rest[digits.endIndex...]
            }
        }
        if take("Z", &rest) { return seconds }
        let isEast = take("+", &rest)
        guard isEast || take("-", &rest), let hours = number(&rest, digits: 2), hours < 24, take(":", &rest),
            let minutes = number(&rest, digits: 2), minutes < 60
        else { return nil }
        let offset = Double(hours * 3600 + minutes * 60)
        return isEast ? seconds - offset : seconds + offset
    }

    private static func take(_ character: Unicode.Scalar, _ rest: inout Substring.UTF8View) -> Bool {
        guard rest.first == UInt8(ascii: character) else { return false }
        rest.removeFirst()
        return true
    }

    private static func number(_ rest: inout Substring.UTF8View, digits: Int) -> Int? {
        let text = rest.prefix(digits)
        guard text.count == digits, text.allSatisfy({ $0.isDigit }) else { return nil }
        rest.removeFirst(digits)
        return Int(Substring(text))
    }

    private static func dayCount(_ year: Int, _ month: Int) -> Int {
        month == 12 ? 31 : days(year, month + 1, 1) - days(year, month, 1)
    }

    /// Since 1970, in the Gregorian calendar. Years begin in March here, so that the leap day is their last.
    private static func days(_ year: Int, _ month: Int, _ day: Int) -> Int {
        let (year, month) = month > 2 ? (year, month - 3) : (year - 1, month + 9)
        // The year 0 begins in March of the year before.
        let past = year + 400
        return past * 365 + past / 4 - past / 100 + past / 400 + (153 * month + 2) / 5 + day - 1 - 719_468 - 146_097
    }
}
