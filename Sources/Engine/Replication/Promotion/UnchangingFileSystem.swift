import FileAccess

/// Reads the real files, and drops every change. Opening a log repairs and tidies it, but never reads back what it has written.
struct UnchangingFileSystem: FileSystem {
    let base: any FileSystem

    func open(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> any File {
        UnchangingFile(try base.open(path, .read))
    }
    func list(_ path: String) throws(FileSystemError) -> [String] { try base.list(path) }
    func status(_ path: String) throws(FileSystemError) -> FileStatus { try base.status(path) }
    func availableByteCount(at path: String) throws(FileSystemError) -> UInt64 { try base.availableByteCount(at: path) }

    func rename(_ source: String, to target: String) {}
    func unlink(_ path: String) {}
    func link(_ source: String, to target: String) {}
    func makeDirectory(_ path: String) {}
    func removeDirectory(_ path: String) {}
    func synchronizeDirectory(_ path: String) {}
}

private final class UnchangingFile: File {
    private let base: any File

    init(_ base: any File) { self.base = base }

    var path: String { base.path }
    func byteCount() throws(FileSystemError) -> UInt64 { try base.byteCount() }
    func isLost(byteCountMin: Int) -> Bool { base.isLost(byteCountMin: byteCountMin) }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) throws(FileSystemError) -> Int {
        // The caller's buffer is only passed on.
        try unsafe base.read(into: buffer, at: offset)
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) {}
    func synchronize() {}
    func startWriteback(from offset: UInt64, byteCount: UInt64) {}
    func truncate(to byteCount: UInt64) {}
    func lock() {}
}
