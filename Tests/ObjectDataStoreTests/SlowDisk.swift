import FileAccess
import FileAccessTestKit
import ObjectDataStore
import Synchronization

import func Glibc.usleep

/// Takes its time for each batch, so that a writer that does not wait would be far ahead of it.
final class SlowDisk: FileSystem {
    private let memory: FaultyFileSystem
    private let written = Atomic<Int>(0)

    /// Where the batches lay in memory, by their place in the file.
    private let addresses = Mutex<[UInt64: UInt]>([:])
    private let concurrent = Mutex((count: 0, countMax: 0))

    private let reportsSizesLate: Bool
    private let afterWrite: @Sendable (any File) throws(FileSystemError) -> Void

    init(
        _ memory: FaultyFileSystem = FaultyFileSystem(), reportsSizesLate: Bool = false,
        afterWrite: @escaping @Sendable (any File) throws(FileSystemError) -> Void = { _ in }
    ) {
        self.memory = memory
        self.reportsSizesLate = reportsSizesLate
        self.afterWrite = afterWrite
    }

    var concurrentCountMax: Int { concurrent.withLock { $0.countMax } }
    var batchAddresses: [UInt64: UInt] { addresses.withLock { $0 } }
    var writtenBatchCount: Int { written.load(ordering: .acquiring) }

    func open(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> any File {
        SlowFile(try memory.open(path, mode), self)
    }
    func rename(_ source: String, to target: String) throws(FileSystemError) { try memory.rename(source, to: target) }
    func unlink(_ path: String) throws(FileSystemError) { try memory.unlink(path) }
    func link(_ source: String, to target: String) throws(FileSystemError) { try memory.link(source, to: target) }
    func makeDirectory(_ path: String) throws(FileSystemError) { try memory.makeDirectory(path) }
    func removeDirectory(_ path: String) throws(FileSystemError) { try memory.removeDirectory(path) }
    func list(_ path: String) throws(FileSystemError) -> [String] { try memory.list(path) }
    func synchronizeDirectory(_ path: String) throws(FileSystemError) { try memory.synchronizeDirectory(path) }
    func status(_ path: String) throws(FileSystemError) -> FileStatus { try memory.status(path) }
    func availableByteCount(at path: String) throws(FileSystemError) -> UInt64 { try memory.availableByteCount(at: path) }

    private final class SlowFile: File {
        private let file: any File
        private let disk: SlowDisk
        private let isSynced = Mutex(true)

        init(_ file: any File, _ disk: SlowDisk) {
            self.file = file
            self.disk = disk
        }

        var path: String { file.path }
        func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(FileSystemError) {
            if bytes.count == ObjectDataWriter.batchByteCount {
                disk.concurrent.withLock { $0 = ($0.count + 1, max($0.countMax, $0.count + 1)) }
                usleep(20_000)
                disk.concurrent.withLock { $0.count -= 1 }
                disk.addresses.withLock { $0[offset] = UInt(bitPattern: bytes.baseAddress) }
            }
            unsafe try file.write(bytes, at: offset)
            if bytes.count == ObjectDataWriter.batchByteCount { disk.written.add(1, ordering: .releasing) }
            isSynced.withLock { $0 = false }
            try disk.afterWrite(file)
        }
        func read(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) throws(FileSystemError) -> Int {
            unsafe try file.read(into: buffer, at: offset)
        }
        func synchronize() throws(FileSystemError) {
            try file.synchronize()
            isSynced.withLock { $0 = true }
        }
        func startWriteback(from offset: UInt64, byteCount: UInt64) { file.startWriteback(from: offset, byteCount: byteCount) }
        func truncate(to byteCount: UInt64) throws(FileSystemError) { try file.truncate(to: byteCount) }
        func byteCount() throws(FileSystemError) -> UInt64 { try file.byteCount() }
        func isLost(byteCountMin: Int) -> Bool {
            file.isLost(byteCountMin: byteCountMin) || (disk.reportsSizesLate && !isSynced.withLock { $0 })
        }
        func lock() throws(FileSystemError) { try file.lock() }
    }
}
