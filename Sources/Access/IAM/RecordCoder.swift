/// A value that access records and session tokens are made of.
protocol Recorded {
    init()
    /// Names each field once, for both directions.
    mutating func code(with coder: inout RecordCoder)
}

/// Reads or writes a record:
///
///     version  1 byte
///     fields   in the order in which `code(with:)` names them
///
///     number   LEB128 in its shortest form, below 2^63
///     text     count of bytes, UTF-8
///     list     count, elements
///
/// A fault is remembered and told at the end, so that a type describes its fields without an error path for each.
struct RecordCoder {
    private static let newestVersion: UInt8 = 1

    /// Of the record. A field that version 2 adds is coded only `if coder.version >= 2`, so that older records stay readable.
    var version: UInt8 { bytes[0] }

    private var bytes: [UInt8]
    private var position = 1
    private let isReading: Bool
    private var isDamaged = false

    private init(bytes: [UInt8], isReading: Bool) {
        self.bytes = bytes
        self.isReading = isReading
    }

    static func encode(_ record: some Recorded) -> [UInt8] {
        var record = record
        var coder = RecordCoder(bytes: [newestVersion], isReading: false)
        record.code(with: &coder)
        return coder.bytes
    }

    /// nil unless every byte is as `encode` writes it.
    static func decode<Record: Recorded>(_ bytes: [UInt8]) -> Record? {
        guard let version = bytes.first, (1...newestVersion).contains(version) else { return nil }
        var coder = RecordCoder(bytes: bytes, isReading: true)
        var record = Record()
        record.code(with: &coder)
        return coder.isDamaged || coder.position != bytes.count ? nil : record
    }
}

extension RecordCoder {
    /// - Precondition: not negative.
    mutating func code(_ number: inout Int) {
        guard isReading else {
            var rest = UInt64(number)
            while rest >= 0x80 {
                bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
                rest >>= 7
            }
            return bytes.append(UInt8(rest))
        }
        var (value, shift) = (0, 0)
        while position < bytes.count, shift < 63 {
            let byte = bytes[position]
            position += 1
            value |= Int(byte & 0x7F) << shift
            shift += 7
            if byte < 0x80 {
                isDamaged = isDamaged || byte == 0 && shift > 7
                number = value
                return
            }
        }
        isDamaged = true
    }

    mutating func code(_ data: inout [UInt8]) {
        guard isReading else { return write(data) }
        data = Array(bytes[read()])
    }

    mutating func code(_ text: inout String) {
        guard isReading else { return write(text.utf8) }
        let range = read()
        do { text = String(copying: try UTF8Span(validating: bytes.span.extracting(range))) } catch { isDamaged = true }
    }

    /// An empty text stands for nil.
    mutating func code(_ text: inout String?) {
        var written = text ?? ""
        code(&written)
        text = written.isEmpty ? nil : written
    }

    /// Zero stands for nil.
    mutating func code(_ number: inout Int?) {
        var written = number ?? 0
        code(&written)
        number = written == 0 ? nil : written
    }

    mutating func code<Choice: RawRepresentable<String>>(_ choice: inout Choice) {
        var text = choice.rawValue
        code(&text)
        guard let known = Choice(rawValue: text) else {
            isDamaged = true
            return
        }
        choice = known
    }

    mutating func code<Element: Recorded>(_ list: inout [Element]) {
        var count = list.count
        code(&count)
        guard isReading else {
            for var element in list { element.code(with: &self) }
            return
        }
        // An element has at least a byte.
        isDamaged = isDamaged || count > bytes.count - position
        list = []
        while !isDamaged, list.count < count {
            var element = Element()
            element.code(with: &self)
            list.append(element)
        }
    }

    private mutating func write(_ data: some Collection<UInt8>) {
        var count = data.count
        code(&count)
        bytes.append(contentsOf: data)
    }

    /// Where the bytes of a text are.
    private mutating func read() -> Range<Int> {
        var count = 0
        code(&count)
        guard !isDamaged, count <= bytes.count - position else {
            isDamaged = true
            return 0..<0
        }
        position += count
        return position - count..<position
    }
}

extension String: Recorded {
    mutating func code(with coder: inout RecordCoder) { coder.code(&self) }
}
