import FileAccess

/// Checks a backup as its bytes pass by: the header, the size, and the digest of the whole. It keeps only the header.
package struct BackupStreamCheck: Sendable {
    package private(set) var header: BackupHeader?
    private(set) var headerByteCount = 0
    private(set) var end: BackupEnd?
    private let name: String
    private var digest = BackupDigest()
    /// What has arrived of the header, and later of the end.
    private var pending: [UInt8] = []

    /// - Parameter name: for messages.
    package init(name: String) { self.name = name }

    /// Call it before passing the bytes on, so that a damaged backup never gets its end.
    package mutating func update(_ bytes: [UInt8]) throws(BackupError) {
        guard let header else { return try gatherHeader(bytes) }
        let missing = header.fileByteCount - UInt64(BackupFormat.endByteCount) - digest.byteCount
        let count = Int(min(missing, UInt64(bytes.count)))
        digest.update(bytes[..<count])
        pending += bytes[count...]
        if pending.count < BackupFormat.endByteCount { return }
        guard pending.count == BackupFormat.endByteCount else { throw .damaged(path: name, reason: "it has trailing bytes") }
        guard pending == digest.end.encode() else {
            throw .damaged(path: name, reason: "its digest does not match its contents")
        }
        end = digest.end
    }

    /// - Throws: unless the whole backup has passed.
    package func finish() throws(BackupError) -> BackupFile {
        if let header, let end { return BackupFile(header, end, path: name) }
        if header == nil { try OpenedBackup.checkMagic(Array(pending.prefix(BackupFormat.headByteCount)), hasEnd: false, name) }
        throw .cutShort(path: name, byteCount: digest.byteCount + UInt64(pending.count), expected: header?.fileByteCount)
    }

    private mutating func gatherHeader(_ bytes: [UInt8]) throws(BackupError) {
        pending += bytes
        guard pending.count >= BackupFormat.headByteCount else { return }
        try OpenedBackup.checkMagic(Array(pending.prefix(BackupFormat.headByteCount)), hasEnd: false, name)
        headerByteCount = Int(pending.uint32(at: 12))
        try OpenedBackup.checkHeaderLength(headerByteCount, name)
        guard pending.count >= headerByteCount else { return }
        header = try OpenedBackup.decodeHeader(Array(pending.prefix(headerByteCount)), name)
        let gathered = exchange(&pending, with: [])
        try update(gathered)
    }
}
