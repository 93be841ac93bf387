/// Reads the file SYNCED, which says how much of each write-ahead log and manifest has reached the disk (docs/formats/metadata.md).
///
/// RocksDB takes whatever is left of these files for all that was ever written. `CRocksDBExtensions/synced_lengths.h` writes the file.
enum RocksDBSyncedLengths {
    private static var byteCount: Int { 512 }
    private static var manifestPrefix: String { "MANIFEST-" }

    /// - Returns: lengths by file name. Empty if the file is missing, torn or outdated.
    static func load(in path: String) throws(KeyValueStoreError) -> [String: Int] {
        let file = "\(path)/\(RocksDBFileName.syncedLengths)"
        guard let bytes = try RocksDBDirectory.read(file, at: 0, count: byteCount) else { return [:] }
        func number(at offset: Int) -> Int { bytes[offset..<offset + 8].reversed().reduce(0) { $0 << 8 | Int($1) } }
        var checksum = RunningCRC32C()
        for byte in bytes[8...] { checksum.update(byte) }
        guard number(at: 0) == checksum.value, number(at: 8) == 1 else { return [:] }
        var lengths: [String: Int] = [:]
        var newestManifest = 0
        for offset in stride(from: 16, to: byteCount, by: 16) where number(at: offset) > 0 {
            let (fileNumber, isManifest) = (number(at: offset) / 2, number(at: offset) % 2 == 1)
            let digits = String(repeating: "0", count: max(0, 6 - "\(fileNumber)".count)) + "\(fileNumber)"
            lengths[isManifest ? manifestPrefix + digits : digits + ".log"] = number(at: offset + 8)
            if isManifest { newestManifest = max(newestManifest, fileNumber) }
        }
        // Each opening begins a manifest. A newer one comes from a program that has deleted the logs without telling us.
        guard let current = try currentManifest(in: path), current <= newestManifest else { return [:] }
        let manifests = lengths.keys.filter { $0.hasPrefix(manifestPrefix) }.sorted()
        if let oldest = manifests.first, manifests.allSatisfy({ Int($0.dropFirst(manifestPrefix.count)) ?? 0 > current }) {
            throw KeyValueStoreError(
                .corruption,
                "\(path)/\(RocksDBFileName.current) is an old copy, because the store has since written \(oldest). "
                    + "Opening it would delete the newer tables. See docs/troubleshooting/damaged-store.md")
        }
        return lengths
    }

    /// - Returns: nil if CURRENT is missing or damaged, which other checks report.
    private static func currentManifest(in path: String) throws(KeyValueStoreError) -> Int? {
        let file = "\(path)/\(RocksDBFileName.current)"
        guard let size = try RocksDBDirectory.size(of: file),
            let line = try RocksDBDirectory.read(file, at: 0, count: min(size, RocksDBFileName.byteCountMax))
        else { return nil }
        return Int(String(decoding: line.dropFirst(manifestPrefix.count).dropLast(), as: UTF8.self))
    }
}
