/// An instant as people and their tools write it. It always has a time zone: none is guessed.
package enum WrittenTime {
    private static let byteCountMax = 64
    private static let months = ["JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"]

    /// The same instant as `YYYY-MM-DDThh:mm:ss[.fraction](Z|±hh:mm)`. Whether that day and hour exist is for its reader to check.
    ///
    /// Takes ISO 8601 with or without separators and seconds, with `T` or a space, and what HTTP, `date` and Go print.
    package static func rfc3339(_ text: String) -> String? {
        guard text.utf8.count <= byteCountMax else { return nil }
        var rest = Rest(bytes: Array(withNumberOfMonth(text.withoutSurroundingSpace.uppercased()).utf8)[...])
        guard let year = rest.digits(4), let month = rest.digits(2, after: "-"), let day = rest.digits(2, after: "-"),
            rest.skip("T") || rest.skip(" "), let hour = rest.digits(2), let minute = rest.digits(2, after: ":")
        else { return nil }
        var second = "00"
        if let written = rest.digits(2, after: ":") {
            second = written
            if rest.skip(".") || rest.skip(",") {
                guard let fraction = rest.digits(rest.digitCount) else { return nil }
                second += ".\(fraction)"
            }
        }
        _ = rest.skip(" ")
        guard let zone = rest.zone(), rest.bytes.isEmpty else { return nil }
        return "\(year)-\(month)-\(day)T\(hour):\(minute):\(second)\(zone)"
    }

    /// It would be an instant if it had a time zone.
    package static func lacksZone(_ text: String) -> Bool { rfc3339(text) == nil && rfc3339("\(text) Z") != nil }

    /// `THU, 24 DEC 2026 18:00:00 GMT` and `THU DEC 24 18:00:00 UTC 2026` in the order of ISO 8601. Other text stays.
    private static func withNumberOfMonth(_ text: String) -> String {
        let words = text.split { $0 == " " || $0 == "," }.map(String.init)
        guard words.count == 6 else { return text }
        let order = months.contains(words[2]) ? [3, 2, 1, 4, 5] : [5, 1, 2, 3, 4]
        let parts = order.map { words[$0] }
        guard let month = months.firstIndex(of: parts[1]) else { return text }
        let twoDigits = { (number: String) in number.count == 1 ? "0\(number)" : number }
        return "\(parts[0])-\(twoDigits("\(month + 1)"))-\(twoDigits(parts[2]))T\(parts[3]) \(parts[4])"
    }

    /// What has not been read yet. A step that fails takes nothing.
    private struct Rest {
        var bytes: ArraySlice<UInt8>

        var digitCount: Int { bytes.prefix { (0x30...0x39).contains($0) }.count }

        mutating func skip(_ word: String) -> Bool {
            guard bytes.starts(with: word.utf8) else { return false }
            bytes.removeFirst(word.utf8.count)
            return true
        }

        /// - Parameter separator: may be left out.
        mutating func digits(_ count: Int, after separator: String = "") -> String? {
            var next = self
            _ = next.skip(separator)
            guard count > 0, next.digitCount >= count else { return nil }
            bytes = next.bytes.dropFirst(count)
            return String(decoding: next.bytes.prefix(count), as: UTF8.self)
        }

        mutating func zone() -> String? {
            if skip("Z") || skip("UTC") || skip("GMT") { return "Z" }
            guard let sign = ["+", "-"].first(where: { skip($0) }), let hours = digits(2) else { return nil }
            let minutes = digits(2, after: ":") ?? "00"
            // Go adds the zone's name, which says nothing more.
            if skip(" "), bytes.allSatisfy({ (0x41...0x5A).contains($0) }), bytes.count > 2 { bytes = [] }
            return "\(sign)\(hours):\(minutes)"
        }
    }
}
