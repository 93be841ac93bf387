/// Checks the record headers of a file in RocksDB's log format: its write-ahead logs and its manifest.
///
/// RocksDB takes a record that claims to end beyond the file for one that a crash tore, and drops it with all that follows
/// in the block. One flipped bit in a record's *length* looks the same, and would silently cost acknowledged commits, or
/// whole table files when it happens in the manifest. The two can be told apart: a damaged length leaves the record's
/// checksum, so some prefix of what follows has just that checksum; a torn record has lost bytes that the checksum covers.
///
/// ```text
/// block     32,768 bytes of records; the last one is shorter
/// record    checksum 4 (CRC32C of type and payload, masked) | length 2 | type 1 | payload
/// ```
/// Source: https://github.com/facebook/rocksdb/wiki/Write-Ahead-Log-File-Format
enum RocksDBLogFile {
    private static var blockBytes: Int { 32_768 }
    private static var headerBytes: Int { 7 }

    /// The end of the last complete batch before any torn record or header of zeros, which RocksDB skips without an error.
    /// - Returns: `nil` when the file is missing.
    /// - Throws: `.corruption` for a damaged header that RocksDB would take for such an end.
    static func readableLength(of path: String) throws(KeyValueStoreError) -> Int? {
        guard let size = try RocksDBDirectory.size(of: path) else { return nil }
        var (length, isTorn) = (0, false)
        for start in stride(from: 0, to: size, by: blockBytes) {
            let count = min(blockBytes, size - start)
            guard let block = try RocksDBDirectory.read(path, at: start, count: count) else { return nil }
            var offset = 0
            func damage(to field: String) -> KeyValueStoreError {
                KeyValueStoreError(.corruption, "\(path) is damaged: the record at offset \(start + offset) has a bad \(field)")
            }
            while offset + headerBytes <= count {
                // These are the types of a recycled log, which we never write. RocksDB would take such a record for a leftover
                // without verifying its checksum, and stop reading.
                if [5, 6, 7, 8, 11, 131].contains(block[offset + 6]) { throw damage(to: "type") }
                let end = offset + headerBytes + (Int(block[offset + 4]) | Int(block[offset + 5]) << 8)
                if end > count, isWhole(block, at: offset) { throw damage(to: "length") }
                if end > count || block[offset + 6] == 0 {
                    isTorn = true
                    break
                }
                // The first and the middle fragments of a batch have these types.
                if !isTorn, ![2, 3].contains(block[offset + 6]) { length = start + end }
                offset = end
            }
        }
        return length
    }

    /// The offset of the first record in the file that is not what was written; `nil` when there is none, or when only the
    /// end is torn. Reads the whole file: for saying where the damage is once RocksDB has found it.
    /// - Parameter visit: gets each record before that offset, from its type on.
    static func offsetOfDamage(in path: String, visit: (ArraySlice<UInt8>) -> Void = { _ in }) -> Int? {
        guard let size = try? RocksDBDirectory.size(of: path) else { return nil }
        for start in stride(from: 0, to: size, by: blockBytes) {
            let count = min(blockBytes, size - start)
            guard let block = try? RocksDBDirectory.read(path, at: start, count: count) else { return nil }
            var offset = 0
            while offset + headerBytes <= count {
                let length = Int(block[offset + 4]) | Int(block[offset + 5]) << 8
                if length == 0 && block[offset + 6] == 0 { break }
                let end = offset + headerBytes + length
                if end > count { return start + count < size ? start + offset : nil }
                var checksum = RunningCRC32C()
                for byte in block[(offset + 6)..<end] { checksum.update(byte) }
                if checksum.masked != storedChecksum(block, at: offset) { return start + offset }
                visit(block[(offset + 6)..<end])
                offset = end
            }
        }
        return nil
    }

    /// The greatest log number that a flush or an opening has recorded. By then, RocksDB had created that log or a later one.
    static func newestLogNumber(inManifest path: String) -> UInt64 {
        var newest: UInt64 = 0
        _ = offsetOfDamage(in: path) { record in
            // A whole record whose first field has the tag of the log number, which is a varint (RocksDB's db/version_edit.h).
            let fields = record.dropFirst(2)
            guard record.starts(with: [1, 2]), let last = fields.firstIndex(where: { $0 < 0x80 }) else { return }
            let number: UInt64 = fields[...last].reversed().reduce(0) { $0 << 7 | UInt64($1 & 0x7F) }
            newest = max(newest, number)
        }
        return newest
    }

    private static func storedChecksum(_ block: [UInt8], at offset: Int) -> UInt32 {
        block[offset..<offset + 4].reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
    }

    /// Whether some prefix of the bytes after the header has the checksum that the header gives.
    private static func isWhole(_ block: [UInt8], at offset: Int) -> Bool {
        let stored = storedChecksum(block, at: offset)
        var checksum = RunningCRC32C()
        // The type, then the payload: byte by byte, because each prefix may be the record.
        for byte in block[(offset + 6)...] {
            checksum.update(byte)
            if checksum.masked == stored { return true }
        }
        return false
    }
}

/// CRC32C of a growing byte string, with RocksDB's masking.
struct RunningCRC32C {
    private static let table: [UInt32] = (UInt32(0)..<256).map { byte in
        (0..<8).reduce(byte) { value, _ in value & 1 == 1 ? value >> 1 ^ 0x82F6_3B78 : value >> 1 }
    }

    private var state = UInt32.max
    private let table = Self.table

    mutating func update(_ byte: UInt8) {
        state = table[Int(UInt8(truncatingIfNeeded: state) ^ byte)] ^ state >> 8
    }

    var value: UInt32 { ~state }
    var masked: UInt32 { (value >> 15 | value << 17) &+ 0xA282_EAD8 }
}
