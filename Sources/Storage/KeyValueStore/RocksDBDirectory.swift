import Glibc

/// What the store itself checks of its directory, where RocksDB would not notice or would not care.
enum RocksDBDirectory {
    static func exists(at path: String) -> Bool {
        unsafe access(path, F_OK) == 0
    }

    /// Makes the directory of a new store. RocksDB would do so itself, after complaining that it is not there; and it says better why it
    /// cannot be made.
    static func make(_ path: String) {
        unsafe mkdir(path, 0o755)
    }

    /// RocksDB takes a directory without the file CURRENT for a new one and would bury the store that is there.
    /// - Throws: `.corruption` when data files are there without CURRENT.
    private static func refuseOrphanedFiles(among names: [String], at path: String) throws(KeyValueStoreError) {
        guard !names.contains("CURRENT") else { return }
        // A crash while the store is first created leaves no more than these two.
        let orphan = names.first { name in
            name.hasSuffix(".sst") || name.hasSuffix(".blob") || name.hasSuffix(".log")
                || (name.hasPrefix("MANIFEST-") && name != "MANIFEST-000001")
        }
        guard let orphan else { return }
        throw KeyValueStoreError(.corruption, "\(path)/CURRENT is missing although \(path)/\(orphan) exists")
    }

    /// Refuses what RocksDB would open with records missing or die of.
    /// - Returns: whether there is a store.
    /// - Throws: `.corruption`, naming the file.
    static func check(_ path: String) throws(KeyValueStoreError) -> Bool {
        let names = try entries(of: path).sorted()
        try refuseOrphanedFiles(among: names, at: path)
        try checkLogs(in: path)
        for name in names where name.hasSuffix(".sst") { try RocksDBTableFile.checkFooter(of: "\(path)/\(name)") }
        return names.contains("CURRENT")
    }

    /// Refuses write-ahead logs and manifests of which RocksDB would silently read only a part. Manifests come first.
    static func checkLogs(in path: String, prefix: String = "") throws(KeyValueStoreError) {
        let synced = try RocksDBSyncedLengths.load(in: path)
        let present = try entries(of: path).filter {
            ($0.hasSuffix(".log") || $0.hasPrefix("MANIFEST-")) && RocksDBFileName($0) != nil
        }
        var newer: (name: String, sequence: UInt64)?
        // The newest first. Numbers are padded to only six digits.
        for name in Set(present).union(synced.keys).sorted(by: { ($0.count, $0) > ($1.count, $1) }) where name.hasPrefix(prefix)
        {
            let file = "\(path)/\(name)"
            let length = try RocksDBLogFile.readableLength(of: file)
            // A batch begins with its sequence number and the count of its writes. The number of a torn or empty one is used again.
            if name.hasSuffix(".log"), length ?? 0 > 0, let batch = try read(file, at: 7, count: 12),
                batch[8...] != [0, 0, 0, 0]
            {
                let sequence: UInt64 = batch[..<8].reversed().reduce(0) { $0 << 8 | UInt64($1) }
                // RocksDB would replay both histories. If the numbers are merely damaged, it says so itself.
                if let newer, newer.sequence <= sequence,
                    [name, newer.name].allSatisfy({ RocksDBLogFile.offsetOfDamage(in: "\(path)/\($0)") != 0 })
                {
                    throw KeyValueStoreError(
                        .corruption,
                        "\(file) has been put back after the store went on without it in \(newer.name). Move it out of the store. "
                            + "See docs/troubleshooting/damaged-store.md")
                }
                newer = (name, sequence)
            }
            // If the store is open, it may just have deleted the file.
            guard let expected = synced[name], length ?? 0 < expected, try RocksDBSyncedLengths.load(in: path)[name] != nil
            else { continue }
            let problem = length.map { "is damaged: its records end at offset \($0)" } ?? "is missing"
            throw KeyValueStoreError(
                .corruption,
                "\(file) \(problem), although \(expected) bytes were synced to it. Without them, acknowledged writes may be lost. "
                    + "See docs/troubleshooting/damaged-store.md")
        }
    }

    /// Without SYNCED, the manifest still shows that the newest write-ahead log is gone, though not whether it held anything.
    static func checkNewestLog(in path: String) throws(KeyValueStoreError) {
        guard try RocksDBSyncedLengths.load(in: path).isEmpty else { return }
        let names = try entries(of: path).filter { RocksDBFileName($0) != nil }
        let expected = names.filter { $0.hasPrefix("MANIFEST-") }.map {
            RocksDBLogFile.newestLogNumber(inManifest: "\(path)/\($0)")
        }
        guard let number = expected.max(),
            !names.contains(where: { $0.hasSuffix(".log") && UInt64($0.dropLast(4)) ?? 0 >= number })
        else { return }
        throw KeyValueStoreError(
            .corruption,
            "the newest \(path)/*.log is missing, so acknowledged writes may be lost. See docs/troubleshooting/damaged-store.md"
        )
    }

    /// Where the damage is that a message of RocksDB reports without naming a file.
    static func placeOfDamage(in path: String, message: String) -> String? {
        let names = (try? entries(of: path).sorted()) ?? []
        if message.contains("blob") || message.contains("Blob") {
            // Which one could be told by reading all of them only, and they may hold gigabytes.
            let blobs = names.filter { $0.hasSuffix(".blob") }
            let more = blobs.count > 8 ? " or \(blobs.count - 8) more" : ""
            return blobs.isEmpty ? nil : blobs.prefix(8).map { "\(path)/\($0)" }.joined(separator: " or ") + more
        }
        for name in names where name.hasSuffix(".log") || name.hasPrefix("MANIFEST-") {
            if let offset = RocksDBLogFile.offsetOfDamage(in: "\(path)/\(name)") {
                return "\(path)/\(name) at offset \(offset)"
            }
        }
        return message.contains("CURRENT") ? "\(path)/CURRENT" : nil
    }

    /// What the file system has left; a great deal where it does not say.
    static func freeByteCount(at path: String) -> Int {
        var status = statvfs()
        guard unsafe statvfs(path, &status) == 0, status.f_blocks > 0 else { return .max }
        return Int(clamping: UInt64(status.f_bavail) &* UInt64(status.f_frsize))
    }

    /// - Returns: `nil` when there is no such file.
    static func size(of path: String) throws(KeyValueStoreError) -> Int? {
        var status = stat()
        for _ in 0..<2 where unsafe stat(path, &status) == 0 { return Int(status.st_size) }
        guard errno == ENOENT else { throw failure("examine \(path)") }
        return nil
    }

    /// - Returns: `nil` when the file is missing or does not have these bytes.
    /// - Throws: any other error. It may pass, and RocksDB would then open the file unchecked.
    static func read(_ path: String, at offset: Int, count: Int) throws(KeyValueStoreError) -> [UInt8]? {
        var descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC)
        if descriptor < 0 { descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC) }
        if descriptor < 0, errno == ENOENT { return nil }
        guard descriptor >= 0 else { throw failure("open \(path)") }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: count)
        var done = 0
        while done < count {
            let part = unsafe bytes.withUnsafeMutableBytes { buffer in
                unsafe pread(descriptor, buffer.baseAddress.map { unsafe $0 + done }, count - done, off_t(offset + done))
            }
            if part == 0 { return nil }
            if part < 0, errno != EINTR { throw failure("read \(path)") }
            done += max(part, 0)
        }
        return bytes
    }

    /// The names in a directory; empty if there is no such directory. One that cannot be read must not pass for a new store.
    static func entries(of path: String) throws(KeyValueStoreError) -> [String] {
        // What is missing goes unchecked, so one answer is not enough. `size` and `read` also ask twice.
        guard let directory = unsafe opendir(path) ?? opendir(path) else {
            if errno == ENOENT || errno == ENOTDIR { return [] }
            throw failure("list \(path)")
        }
        defer { unsafe closedir(directory) }
        var names: [String] = []
        while true {
            // Only errno tells an error from the end.
            errno = 0
            guard let entry = unsafe readdir(directory) else { break }
            let name = unsafe withUnsafePointer(to: &entry.pointee.d_name) { start in
                unsafe start.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) { unsafe String(cString: $0) }
            }
            if name != "." && name != ".." { names.append(name) }
        }
        guard errno == 0 else { throw failure("list \(path)") }
        return names
    }

    /// Makes the entry of `path` in its parent durable: RocksDB syncs its own directory, not the one above.
    static func syncParent(of path: String) throws(KeyValueStoreError) {
        let descriptor = unsafe open(path + "/..", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure("open the parent of \(path)") }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw failure("sync the parent of \(path)") }
    }

    private static func failure(_ what: String) -> KeyValueStoreError {
        let code = errno
        return KeyValueStoreError(.ioError, unsafe "cannot \(what): \(String(cString: strerror(code)))")
    }
}
