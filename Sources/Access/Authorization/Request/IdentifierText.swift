package import MetadataState
import TextFormats

/// The text forms of version and upload ids: opaque to clients, url-safe, exactly one for each id.
///
/// ```
/// version   null | 16 characters        base64url of the position
/// upload    mpu- + 16 characters        the prefix keeps either from passing for the other
/// position  index (8 bytes, big-endian), offset (4 bytes, big-endian): 12 bytes are 16 characters without padding
/// ```
extension ObjectVersionID {
    package static var textByteCountMax: Int { CommitPosition.characterCount }

    package var text: String { self == .null ? "null" : String(asciiByteCountMax: Self.textByteCountMax) { write(to: &$0) } }

    package func write(to text: inout OutputSpan<UInt8>) {
        switch self {
        case .null: text.append("null")
        case .version(let position): position.write(to: &text)
        }
    }

    /// `nil`: not an id of ours.
    package init?(text: String) {
        if text == "null" {
            self = .null
        } else if let position = CommitPosition(text: text.utf8) {
            self = .version(position)
        } else {
            return nil
        }
    }
}

extension UploadID {
    package var text: String { "mpu-" + position.text }

    /// `nil`: not an id of ours.
    package init?(text: String) {
        guard text.hasPrefix("mpu-"), let position = CommitPosition(text: text.utf8.dropFirst(4)) else { return nil }
        self.init(position: position)
    }
}

extension CommitPosition {
    fileprivate static let characterCount = 16

    fileprivate var text: String { String(asciiByteCountMax: Self.characterCount) { write(to: &$0) } }

    fileprivate func write(to text: inout OutputSpan<UInt8>) {
        // One access for all characters: many requests name a version.
        let alphabet = Base64URL.alphabet.digits
        // 96 bits as 16 groups of 6, the most significant first.
        for group in 0..<Self.characterCount {
            let shift = 90 - group * 6
            let bits =
                shift >= 32
                ? index >> UInt64(shift - 32)
                : index << UInt64(32 - shift) | UInt64(offset) >> UInt64(shift)
            text.append(alphabet[Int(bits & 63)])
        }
    }

    fileprivate init?(text: some Collection<UInt8>) {
        guard text.count == Self.characterCount else { return nil }
        let values = Base64URL.alphabet.values
        var high: UInt64 = 0
        var low: UInt64 = 0
        for character in text {
            let bits = values[Int(character)]
            guard bits < 64 else { return nil }
            high = high << 6 | low >> 58
            low = low << 6 | UInt64(bits)
        }
        // `high` holds bits 64…95, `low` bits 0…63 of the 96.
        self.init(index: high << 32 | low >> 32, offset: UInt32(truncatingIfNeeded: low))
    }
}
