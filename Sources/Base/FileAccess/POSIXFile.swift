import Glibc
import Synchronization

/// A file descriptor, closed with its last reference.
final class POSIXFile: File {
    let path: String
    private let descriptor: Int32
    /// `O_DIRECT` stays on from one uncached write to the next. It changes only under the lock of `refusesDirect`.
    private let isDirect = Atomic(false)
    private let refusesDirect = Mutex(false)

    init(descriptor: Int32, path: String) {
        self.descriptor = descriptor
        self.path = path
    }

    deinit {
        // Not retried on EINTR: Linux has released the descriptor by then, and another thread may already own the number.
        close(descriptor)
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(FileSystemError) {
        try useCache()
        try unsafe writeAll(bytes, at: offset)
    }

    private func writeAll(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(FileSystemError) {
        var written = 0
        while written < bytes.count {
            let rest = unsafe bytes.part(written...)
            let count = unsafe pwrite(descriptor, rest.baseAddress, rest.count, off_t(offset) + off_t(written))
            if count < 0 {
                if errno == EINTR { continue }
                throw FileSystemError(number: errno, operation: "pwrite", path: path)
            }
            written += count
        }
    }

    func writeUncached(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(FileSystemError) {
        guard (bytes.count | Int(offset)).isMultiple(of: directAlignment), bypassCache() else {
            return try unsafe write(bytes, at: offset)
        }
        do { try unsafe writeFromAlignedMemory(bytes, at: offset) } catch {
            // Some file systems accept the flag and then refuse the alignment.
            guard error.number == EINVAL else { throw error }
            refusesDirect.withLock { $0 = true }
            try unsafe write(bytes, at: offset)
        }
    }

    private func writeFromAlignedMemory(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(FileSystemError) {
        if Int(bitPattern: bytes.baseAddress).isMultiple(of: directAlignment) { return try unsafe writeAll(bytes, at: offset) }
        let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: bytes.count, alignment: directAlignment)
        defer { unsafe copy.deallocate() }
        unsafe copy.copyMemory(from: bytes)
        try unsafe writeAll(UnsafeRawBufferPointer(copy), at: offset)
    }

    /// - Returns: false if the file system does not allow it.
    private func bypassCache() -> Bool {
        refusesDirect.withLock { refuses in
            if !refuses, !isDirect.load(ordering: .acquiring) { refuses = (try? setDirect(true)) == nil }
            return !refuses
        }
    }

    private func useCache() throws(FileSystemError) {
        guard isDirect.load(ordering: .acquiring) else { return }
        try refusesDirect.withLock { _ throws(FileSystemError) in try setDirect(false) }
    }

    private func setDirect(_ isOn: Bool) throws(FileSystemError) {
        let flags = try retried("fcntl", path) { fcntl(descriptor, F_GETFL) }
        _ = try retried("fcntl", path) { fcntl(descriptor, F_SETFL, isOn ? flags | directFlag : flags & ~directFlag) }
        isDirect.store(isOn, ordering: .releasing)
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) throws(FileSystemError) -> Int {
        try useCache()
        var filled = 0
        while filled < buffer.count {
            let rest = unsafe buffer.part(filled...)
            let count = unsafe pread(descriptor, rest.baseAddress, rest.count, off_t(offset) + off_t(filled))
            if count < 0 {
                if errno == EINTR { continue }
                throw FileSystemError(number: errno, operation: "pread", path: path)
            }
            if count == 0 { break }
            filled += count
        }
        return filled
    }

    func synchronize() throws(FileSystemError) {
        _ = try retried("fdatasync", path) { fdatasync(descriptor) }
    }

    /// As `synchronize`, for a directory's descriptor.
    func synchronizeNames() throws(FileSystemError) {
        _ = try retried("fsync", path) { fsync(descriptor) }
    }

    func startWriteback(from offset: UInt64, byteCount: UInt64) {
        #if os(Linux)
            // "Not needed soon" makes Linux start writing dirty pages and drop clean ones: just written, these are dirty, so they
            // stay cached. (sync_file_range says it directly, but Swift's Glibc does not have it.) A hint: what fails here is
            // reported when the file is synchronized.
            _ = posix_fadvise(descriptor, off_t(offset), off_t(byteCount), POSIX_FADV_DONTNEED)
        #endif
    }

    func startReadahead(from offset: UInt64, byteCount: UInt64) {
        #if os(Linux)
            _ = posix_fadvise(descriptor, off_t(offset), off_t(byteCount), POSIX_FADV_WILLNEED)
        #endif
    }

    func truncate(to byteCount: UInt64) throws(FileSystemError) {
        _ = try retried("ftruncate", path) { ftruncate(descriptor, off_t(byteCount)) }
    }

    func byteCount() throws(FileSystemError) -> UInt64 {
        var status = stat()
        _ = try retried("fstat", path) { unsafe fstat(descriptor, &status) }
        return UInt64(clamping: status.st_size)
    }

    func isLost(byteCountMin: Int) -> Bool {
        var (named, own) = (stat(), stat())
        guard unsafe stat(path, &named) == 0 else { return errno == ENOENT }
        guard unsafe fstat(descriptor, &own) == 0 else { return false }
        return named.st_ino != own.st_ino || named.st_dev != own.st_dev || own.st_size < byteCountMin
    }

    func lock() throws(FileSystemError) {
        _ = try retried("flock", path) { flock(descriptor, LOCK_EX | LOCK_NB) }
    }
}
