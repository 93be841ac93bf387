package import FileAccess

extension ObjectDataStore {
    package var diskHealth: DiskHealth { probe.health }

    /// Writes one page to the disk and reads it back. Blocks.
    package func testDisk() throws(FileSystemError) {
        // Nothing is written into a directory that has taken the store's place.
        guard try isInPlace() else { return }
        do throws(FileSystemError) {
            let file = try fileSystem.open(layout.probe, .createIfMissing)
            try file.write([UInt8](repeating: 0x55, count: directAlignment))
            try file.synchronize()
            // This drops the page from the cache.
            file.startWriteback(from: 0, byteCount: UInt64(directAlignment))
            _ = try file.readBytes(at: 0, byteCount: directAlignment)
        } catch {
            // Only this file may be damaged, so the next probe makes a new one.
            try? fileSystem.unlink(layout.probe)
            throw error
        }
    }
}
