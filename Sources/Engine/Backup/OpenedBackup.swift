package import BodyIdentity
package import FileAccess
package import MetadataState

/// What a backup file says of itself.
package struct BackupFile: Hashable, Sendable {
    package let path: String
    package let header: BackupHeader
    package let end: BackupEnd
    /// What was given up when the file was written or restored just now. The file itself does not record it.
    package var lost: [LostObject] = []
    /// The file was written just now, and lacks objects or a claim that its request did not give up. For the operator.
    package var shortfall: String?
    /// If the file was restored just now.
    package var findings = RestoreFindings()
    /// The file was restored just now, and has lifecycle rules.
    package var hasPausedLifecycle = false
    /// The file was restored into a directory just now, and the new state has this claim on outside bodies.
    package internal(set) var restoredClaim: String?

    init(_ header: BackupHeader, _ end: BackupEnd, path: String) {
        self.header = header
        self.end = end
        self.path = path
    }
}

/// A backup file whose beginning and end were found right. What is between is for `BackupSections`.
package struct OpenedBackup: Sendable {
    private enum Input: Sendable {
        case file(any File, BackupEnd)
        case feed(FeedReader)
    }

    /// With their magic numbers.
    private static let compressors: [String: [UInt8]] = [
        "gzip": [0x1F, 0x8B], "zstd": [0x28, 0xB5, 0x2F, 0xFD], "xz": [0xFD, 0x37, 0x7A, 0x58], "bzip2": [0x42, 0x5A, 0x68],
    ]

    package let path: String
    package let header: BackupHeader
    private let input: Input
    let headerByteCount: Int
    /// What is open ends behind the store: see `init(openingStateOf:)`.
    let isStateAlone: Bool

    package var summary: BackupFile { BackupFile(header, end, path: path) }

    /// A feed's digest is 0 until it has been read to its end.
    package var end: BackupEnd {
        switch input {
        case .file(_, let end): end
        case .feed(let reader): reader.end ?? BackupEnd(fileByteCount: header.fileByteCount, digest: 0)
        }
    }

    package var isFeed: Bool { if case .feed = input { true } else { false } }

    /// Reads only as far as the header. A `BackupRestore` or a `BackupReport` can read the rest, once.
    ///
    /// - Throws: as `init(opening:)`, or `.transfer`.
    package init(reading name: String, from feed: @escaping BackupFeed) async throws(BackupError) {
        let reader = FeedReader(name: name, feed)
        let found = try await reader.readHeader()
        (path, header, headerByteCount) = (name, found.header, found.byteCount)
        input = .feed(reader)
        isStateAlone = false
        guard KeySchema.supports(header.schemaVersion) else { throw .unknownSchema(path: name, header.schemaVersion) }
    }

    /// Blocks.
    ///
    /// - Throws: `.foreign`, `.unknownVersion`, `.newerState`, `.unknownSchema`, `.cutShort`, `.damaged`, `.fileSystem`.
    package init(opening path: String, fileSystem: any FileSystem) throws(BackupError) {
        self.path = path
        let (file, byteCount, head, tail) = try BackupError.files { () throws(FileSystemError) in
            if try fileSystem.status(path).isDirectory {
                throw FileSystemError(number: FileSystemError.Code.isDirectory.number, operation: "open", path: path)
            }
            let file = try fileSystem.open(path, .read)
            let byteCount = try file.byteCount()
            let tailStart = byteCount - min(byteCount, UInt64(BackupFormat.endByteCount))
            return (
                file, byteCount, try file.readBytes(at: 0, byteCount: BackupFormat.headByteCount),
                try file.readBytes(at: tailStart, byteCount: BackupFormat.endByteCount)
            )
        }
        let end = BackupEnd(decoding: tail)
        try Self.checkMagic(head, hasEnd: end != nil, path)
        headerByteCount = Int(head.uint32(at: 12))
        header = try Self.readHeader(file, headerByteCount, of: byteCount, path)
        guard byteCount >= header.fileByteCount else {
            throw .cutShort(path: path, byteCount: byteCount, expected: header.fileByteCount)
        }
        guard byteCount == header.fileByteCount else {
            throw .damaged(path: path, reason: "it has \(byteCount - header.fileByteCount) trailing bytes")
        }
        guard let end, end.fileByteCount == byteCount else { throw .damaged(path: path, reason: "its trailer is invalid") }
        input = .file(file, end)
        isStateAlone = false
        guard KeySchema.supports(header.schemaVersion) else {
            throw .unknownSchema(path: path, header.schemaVersion)
        }
    }

    /// Opens the beginning of a backup file, up to the end of the store in it (`stateByteCount`): the state without bodies. Its bytes have
    /// the checksums of the parts only, not the digest of the whole. Blocks.
    ///
    /// - Parameter id: of the whole file.
    /// - Throws: as `init(opening:)`.
    package init(openingStateOf path: String, id: UInt128, fileSystem: any FileSystem) throws(BackupError) {
        self.path = path
        let (file, byteCount, head) = try BackupError.files { () throws(FileSystemError) in
            let file = try fileSystem.open(path, .read)
            return (file, try file.byteCount(), try file.readBytes(at: 0, byteCount: BackupFormat.headByteCount))
        }
        try Self.checkMagic(head, hasEnd: false, path)
        headerByteCount = Int(head.uint32(at: 12))
        header = try Self.readHeader(file, headerByteCount, of: byteCount, path)
        input = .file(file, BackupEnd(fileByteCount: header.fileByteCount, digest: id))
        isStateAlone = true
        guard byteCount == stateByteCount else {
            throw .cutShort(path: path, byteCount: byteCount, expected: stateByteCount)
        }
        guard KeySchema.supports(header.schemaVersion) else {
            throw .unknownSchema(path: path, header.schemaVersion)
        }
    }

    /// Bytes up to the end of the store in it.
    package var stateByteCount: UInt64 {
        UInt64(headerByteCount) + header.storeByteCount + UInt64(BackupFormat.checksumByteCount * header.files.count)
    }

    /// Some of the bytes of the file as they are, without any comparison. Blocks.
    package func bytes(at offset: UInt64, byteCount: Int) throws(BackupError) -> [UInt8] {
        switch input {
        case .file(let file, _):
            return try BackupError.files { () throws(FileSystemError) in try file.readBytes(at: offset, byteCount: byteCount) }
        case .feed(let reader): return try reader.read(at: offset, byteCount: byteCount)
        }
    }

    /// A file that does not begin as one may still end as one.
    static func checkMagic(_ head: [UInt8], hasEnd: Bool, _ path: String) throws(BackupError) {
        let magic = BackupFormat.headerMagic
        guard head.starts(with: magic.prefix(head.count)) else {
            if hasEnd { throw .damaged(path: path, reason: "its magic number is wrong") }
            if let tool = compressors.first(where: { head.starts(with: $0.value) })?.key {
                throw .foreign(path: path, reason: "it is compressed, so unpack it first with `\(tool) -d`")
            }
            throw .foreign(path: path, reason: "its magic number is wrong")
        }
        if head.isEmpty { throw .foreign(path: path, reason: "it is empty") }
        guard head.count == BackupFormat.headByteCount else {
            throw .cutShort(path: path, byteCount: UInt64(head.count), expected: nil)
        }
    }

    /// The checksum is compared before anything of it is believed.
    static func decodeHeader(_ bytes: [UInt8], _ path: String) throws(BackupError) -> BackupHeader {
        let content = Array(bytes.dropLast(BackupFormat.checksumByteCount))
        guard BackupFormat.checksum(content) == bytes.uint32(at: content.count) else {
            throw .damaged(path: path, reason: "its header fails its checksum")
        }
        let version = bytes.uint32(at: 8)
        guard (1...BackupFormat.version).contains(version) else { throw .unknownVersion(path: path, version) }
        let header: BackupHeader
        do throws(RecordDamage) { header = try BackupHeader(decoding: bytes) } catch {
            throw .damaged(path: path, reason: "\(error)")
        }
        guard header.stateVersion <= BackupFormat.stateVersionMax else { throw .newerState(path: path, header.stateVersion) }
        return header
    }

    static func checkHeaderLength(_ byteCount: Int, _ path: String) throws(BackupError) {
        let headerByteCountMin = BackupFormat.headByteCount + BackupFormat.checksumByteCount
        guard byteCount >= headerByteCountMin, byteCount <= BackupFormat.headerByteCountMax else {
            throw .damaged(path: path, reason: "its header length is invalid")
        }
    }

    private static func readHeader(
        _ file: any File, _ byteCount: Int, of fileByteCount: UInt64, _ path: String
    ) throws(BackupError) -> BackupHeader {
        try checkHeaderLength(byteCount, path)
        let available = Int(min(UInt64(byteCount), fileByteCount))
        let bytes = try BackupError.files { () throws(FileSystemError) in try file.readBytes(at: 0, byteCount: available) }
        guard bytes.count == byteCount else { throw .cutShort(path: path, byteCount: fileByteCount, expected: nil) }
        return try decodeHeader(bytes, path)
    }

    /// Reads all of it and compares every checksum; nothing is kept. Blocks.
    ///
    /// - Parameter read: is told of so many more bytes.
    /// - Returns: with `skipsDamage`, the bodies that are damaged.
    /// - Throws: `.damaged`, `.cutShort`, `.fileSystem`.
    @discardableResult
    package func verify(skipsDamage: Bool = false, _ read: (Int) -> Void = { _ in }) throws(BackupError) -> Set<BodyID> {
        var sections = BackupSections(of: self) { _ in skipsDamage }
        while try sections.next() != nil {
            while let bytes = try sections.read() { read(bytes.count) }
        }
        return sections.damagedBodies
    }
}
