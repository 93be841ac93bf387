/// A moment as civil date and time in UTC (proleptic Gregorian calendar), computed without Foundation.
package struct CivilTime {
    package var year: Int
    package var month: Int
    package var day: Int
    package var hour: Int
    package var minute: Int
    package var second: Int
    package var millisecond: Int
    /// 0 is Sunday.
    package var weekday: Int

    /// - Parameter milliseconds: since 1970-01-01T00:00:00Z. Beyond the year 9999 the last moment of it is meant.
    @inline(__always)
    package init(milliseconds: UInt64) {
        let bounded = min(milliseconds, 253_402_300_799_999)
        // Without a sign, a division by a constant is one multiplication.
        let days = UInt32(bounded / 86_400_000)
        let rest = UInt32(bounded % 86_400_000)
        millisecond = Int(rest % 1000)
        second = Int(rest / 1000 % 60)
        minute = Int(rest / 60_000 % 60)
        hour = Int(rest / 3_600_000)
        weekday = Int((days + 4) % 7)
        // Years begin in March here, so that the leap day comes last. Counted in quarters of a day, all centuries have the same length,
        // and so have all years (C. Neri and L. Schneider, "Euclidean affine functions and their application to calendar algorithms").
        let quarters = 4 * (days + 719_468) + 3
        let quartersOfCentury = (quarters % 146_097) | 3
        let fifthsOfYear = quartersOfCentury % 1461 / 4 * 5 + 2
        let monthFromMarch = fifthsOfYear / 153
        day = Int(fifthsOfYear % 153 / 5 + 1)
        month = Int(monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9)
        year = Int(quarters / 146_097 * 100 + quartersOfCentury / 1461 + (monthFromMarch < 10 ? 0 : 1))
    }

    /// Milliseconds since 1970; `nil` for a date that does not exist or lies before 1970.
    package static func milliseconds(
        year: Int, month: Int, day: Int, hour: Int, minute: Int, second: Int, millisecond: Int = 0
    ) -> UInt64? {
        guard (1970...9999).contains(year), (1...12).contains(month), day >= 1, (0...23).contains(hour),
            (0...59).contains(minute), (0...60).contains(second)
        else { return nil }
        let isLeap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
        let monthLengths: InlineArray = [31, isLeap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
        guard day <= monthLengths[month - 1] else { return nil }
        let marchYear = month <= 2 ? year - 1 : year
        let era = marchYear / 400
        let yearOfEra = marchYear % 400
        let dayOfYear = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1
        let days = era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear - 719_468
        return UInt64(((days * 24 + hour) * 60 + minute) * 60 + second) * 1000 + UInt64(millisecond)
    }
}

/// Dates of HTTP headers (RFC 9110, section 5.6.7), in whole seconds.
package enum HTTPDate {
    private static let weekdays = Array("SunMonTueWedThuFriSat".utf8)
    private static let months = Array("JanFebMarAprMayJunJulAugSepOctNovDec".utf8)

    package static let byteCount = 29

    /// The IMF-fixdate, `Sun, 06 Nov 1994 08:49:37 GMT`.
    package static func text(milliseconds: UInt64) -> String {
        String(asciiByteCountMax: byteCount) { write(milliseconds: milliseconds, to: &$0) }
    }

    package static func write(milliseconds: UInt64, to text: inout OutputSpan<UInt8>) {
        let time = CivilTime(milliseconds: milliseconds)
        for index in time.weekday * 3..<time.weekday * 3 + 3 { text.append(weekdays[index]) }
        text.append(", ")
        text.append(twoDigits: time.day)
        text.append(" ")
        for index in time.month * 3 - 3..<time.month * 3 { text.append(months[index]) }
        text.append(" ")
        text.append(twoDigits: time.year / 100)
        text.append(twoDigits: time.year)
        text.append(" ")
        text.append(word: UInt64(digitsOf: time.hour, time.minute, time.second, separator: ":"))
        text.append(" GMT")
    }

    /// Reads the IMF-fixdate, the two obsolete forms that RFC 9110 still asks for, and ISO 8601, which S3's clients send too.
    /// - Returns: milliseconds UTC (whole seconds); `nil` when it is none of them.
    package static func milliseconds(_ text: String) -> UInt64? {
        let words = text.split(whereSeparator: { $0 == " " || $0 == "," })
        switch words.count {
        case 1: return ISODate.milliseconds(text)
        case 6:  // Sun, 06 Nov 1994 08:49:37 GMT
            guard words[5] == "GMT" || words[5] == "UTC" || words[5] == "+0000" else { return nil }
            return milliseconds(year: words[3], month: words[2], day: words[1], time: words[4])
        case 4:  // Sunday, 06-Nov-94 08:49:37 GMT
            let date = words[1].split(separator: "-")
            guard words[3] == "GMT", date.count == 3, date[2].count == 2, let short = Int(date[2]) else { return nil }
            // RFC 9110: more than 50 years in the future means the past; S3 has no dates before 1970.
            return milliseconds(
                year: Substring(String(short < 70 ? 2000 + short : 1900 + short)), month: date[1], day: date[0], time: words[2])
        case 5:  // Sun Nov  6 08:49:37 1994
            return milliseconds(year: words[4], month: words[1], day: words[2], time: words[3])
        default: return nil
        }
    }

    private static func milliseconds(year: Substring, month: Substring, day: Substring, time: Substring) -> UInt64? {
        let parts = time.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 3, year.count == 4, (1...2).contains(day.count), month.utf8.count == 3,
            let position = (0..<12).first(where: { months[($0 * 3)..<($0 * 3 + 3)].elementsEqual(month.utf8) }),
            let year = decimal(year), let day = decimal(day), let hour = decimal(parts[0]), let minute = decimal(parts[1]),
            let second = decimal(parts[2])
        else { return nil }
        return CivilTime.milliseconds(year: year, month: position + 1, day: day, hour: hour, minute: minute, second: second)
    }

    fileprivate static func decimal(_ text: Substring) -> Int? {
        guard !text.isEmpty, text.utf8.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }) else { return nil }
        return Int(text)
    }
}

/// Dates of XML documents, `2026-11-24T05:44:10.000Z`.
package enum ISODate {
    package static let byteCount = 24

    package static func text(milliseconds: UInt64) -> String {
        String(asciiByteCountMax: byteCount) { write(milliseconds: milliseconds, to: &$0) }
    }

    /// Without the fraction, `2026-11-24T05:44:10Z`. A time outside the years 1970 to 9999 becomes their first or last second.
    package static func text(seconds: Int64) -> String {
        String(asciiByteCountMax: byteCount) { text in
            write(milliseconds: UInt64(min(max(0, seconds), .max / 1000)) * 1000, to: &text)
            text.removeLast(5)
            text.append("Z")
        }
    }

    /// Writes the 24 bytes of the text form.
    package static func write(milliseconds: UInt64, to text: inout OutputSpan<UInt8>) {
        let time = CivilTime(milliseconds: milliseconds)
        let date = UInt64(digitsOf: time.year % 100, time.month, time.day, separator: "-")
        let clock = UInt64(digitsOf: time.hour, time.minute, time.second, separator: ":")
        let rest = UInt64(digitsOf: time.year / 100, time.millisecond / 100, time.millisecond % 100, separator: " ")
        let fraction = rest >> 32 & 0xFF | (rest >> 48) << 8
        // In three words: `2026-11-`, `24T05:44`, `:10.000Z`.
        text.append(word: rest & 0xFFFF | date << 16)
        text.append(word: date >> 48 | UInt64(UInt8(ascii: "T")) << 16 | clock << 24)
        text.append(
            word: clock >> 40 | UInt64(UInt8(ascii: ".")) << 24 | fraction << 32 | UInt64(UInt8(ascii: "Z")) << 56)
    }

    /// Reads `YYYY-MM-DDThh:mm:ss[.fraction](Z|±hh:mm)`; `nil` for anything else.
    package static func milliseconds(_ text: String) -> UInt64? {
        let bytes = Array(text.utf8)
        func number(_ range: Range<Int>) -> Int? {
            var value = 0
            for byte in bytes[range] {
                guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return nil }
                value = value * 10 + Int(byte - UInt8(ascii: "0"))
            }
            return value
        }
        guard bytes.count >= 20, bytes[4] == UInt8(ascii: "-"), bytes[7] == UInt8(ascii: "-"), bytes[10] == UInt8(ascii: "T"),
            bytes[13] == UInt8(ascii: ":"), bytes[16] == UInt8(ascii: ":"), let year = number(0..<4), let month = number(5..<7),
            let day = number(8..<10), let hour = number(11..<13), let minute = number(14..<16), let second = number(17..<19)
        else { return nil }
        var position = 19
        var millisecond = 0
        if bytes[position] == UInt8(ascii: ".") {
            var digit = 0
            position += 1
            while position < bytes.count, let value = number(position..<(position + 1)) {
                if digit < 3 { millisecond = millisecond * 10 + value }
                digit += 1
                position += 1
            }
            guard digit > 0 else { return nil }
            while digit < 3 {
                millisecond *= 10
                digit += 1
            }
        }
        guard
            let local = CivilTime.milliseconds(
                year: year, month: month, day: day, hour: hour, minute: minute, second: second, millisecond: millisecond)
        else { return nil }
        if bytes[position...].elementsEqual("Z".utf8) { return local }
        guard bytes.count == position + 6, bytes[position + 3] == UInt8(ascii: ":"),
            let hours = number((position + 1)..<(position + 3)), let minutes = number((position + 4)..<(position + 6)),
            hours < 24, minutes < 60
        else { return nil }
        let offset = UInt64(hours * 60 + minutes) * 60_000
        switch bytes[position] {
        case UInt8(ascii: "+"): return local >= offset ? local - offset : nil
        case UInt8(ascii: "-"): return local + offset
        default: return nil
        }
    }
}

extension UInt64 {
    /// The text of three numbers from 0 to 99 with two digits each, as in `08:49:37`, its first byte the lowest. All are computed at once.
    @inline(__always)
    fileprivate init(digitsOf first: Int, _ second: Int, _ third: Int, separator: Unicode.Scalar) {
        let numbers = UInt64(truncatingIfNeeded: first | second << 24 | third << 48)
        // Below 100, n × 103 / 1024 is n / 10.
        let tens = (numbers &* 103) >> 10 & 0x000F_0000_0F00_000F
        let separators = UInt64(UInt8(ascii: separator)) * 0x0000_0100_0001_0000
        self = tens | (numbers &- tens &* 10) << 8 | 0x3030_0030_3000_3030 | separators
    }
}
