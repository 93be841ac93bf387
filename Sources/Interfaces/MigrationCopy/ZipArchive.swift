import CInflate
import Checksum
import Migration
import S3Requests

/// A small zip file in memory, without encryption or Zip64. Its errors are to be read after a file's name.
///
/// Sizes and checksums come from the central directory, because a writer that streams leaves them out of the local headers.
struct ZipArchive {
    struct Entry {
        let path: String
        /// Where its record in the central directory begins.
        fileprivate let record: Int
    }

    private static let damaged = MigrationError("is damaged or truncated")
    private static let unsupported = MigrationError(
        "uses encryption, Zip64 or an unusual compression; unpack the archive first")

    private let bytes: [UInt8]
    private(set) var entries: [Entry] = []

    init(_ bytes: [UInt8]) throws {
        self.bytes = bytes
        guard bytes.starts(with: "PK".utf8) else { throw MigrationError("is not a zip file") }
        // Only a comment can follow the end record.
        let candidates = bytes.indices.dropLast(21).suffix(1 << 16)
        guard let end = candidates.last(where: { bytes[$0...].starts(with: [0x50, 0x4B, 5, 6]) }) else { throw Self.damaged }
        var record = try size(at: end + 16)
        for _ in 0..<(try number(at: end + 10, width: 2)) {
            guard try number(at: record, width: 4) == 0x0201_4B50 else { throw Self.damaged }
            let name = try slice(at: record + 46, count: number(at: record + 28, width: 2))
            entries.append(Entry(path: String(decoding: name, as: UTF8.self), record: record))
            let (extra, comment) = try (number(at: record + 30, width: 2), number(at: record + 32, width: 2))
            record = name.endIndex + extra + comment
        }
    }

    func content(of entry: Entry, byteCountMax: Int) throws -> [UInt8] {
        let (stored, deflated, record) = (0, 8, entry.record)
        let (flags, method) = try (number(at: record + 8, width: 2), number(at: record + 10, width: 2))
        guard flags & 1 == 0, method == stored || method == deflated else { throw Self.unsupported }
        let (count, header) = try (size(at: record + 24), size(at: record + 42))
        guard count <= byteCountMax else { throw MigrationError("is larger than \(byteCountMax) bytes") }
        let (name, extra) = try (number(at: header + 26, width: 2), number(at: header + 28, width: 2))
        let start: Int = header + 30 + name + extra
        let packed = Array(try slice(at: start, count: size(at: record + 20)))
        var content = packed
        if method == deflated {
            content = [UInt8](repeating: 0, count: count)
            // Each count is that of its array.
            guard unsafe cinflate(packed, UInt32(packed.count), &content, UInt32(count)) else { throw Self.damaged }
        }
        let checksum = unsafe content.withUnsafeBytes { unsafe CRC32.checksum($0) }
        guard content.count == count, try number(at: record + 16, width: 4) == Int(checksum) else { throw Self.damaged }
        return content
    }

    private func slice(at offset: Int, count: Int) throws -> ArraySlice<UInt8> {
        guard offset + count <= bytes.count else { throw Self.damaged }
        return bytes[offset..<offset + count]
    }

    private func number(at offset: Int, width: Int) throws -> Int {
        try slice(at: offset, count: width).reversed().reduce(0) { (sum: Int, byte: UInt8) in sum << 8 | Int(byte) }
    }

    /// A length or an offset. The greatest value refers to a field of Zip64.
    private func size(at offset: Int) throws -> Int {
        let value = try number(at: offset, width: 4)
        guard value != 0xFFFF_FFFF else { throw Self.unsupported }
        return value
    }
}
