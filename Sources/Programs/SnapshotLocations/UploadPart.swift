import Crypto
import FileAccess
import NIOCore
import S3Requests
import Synchronization

/// A part of an upload, kept so that it can be sent again: in memory, or in a temporary file if it is large.
package struct UploadPart {
    /// Two parts exist at a time, and the program must stay below 100 MiB.
    private static let memoryByteCountMax = 8 << 20
    /// S3's limits.
    private static let countMax: UInt64 = 10_000
    private static let mebibytesMax: UInt64 = 5 << 10

    private let file: (any File)?
    private var memory = ByteBuffer()
    private var hash = Insecure.MD5()
    private(set) var byteCount = 0

    package static func byteCount(forFileOf total: UInt64, atLeast wanted: Int) throws(TransferError) -> Int {
        let mebibytes = (max(total, 1) - 1) / (countMax << 20) + 1
        guard mebibytes <= mebibytesMax else {
            throw TransferError(.unwritable, "The snapshot has \(total) bytes, which is too large for one S3 object.")
        }
        return max(wanted, Int(mebibytes) << 20)
    }

    init(capacity: Int) throws {
        file = capacity > Self.memoryByteCountMax ? try Self.makeFile() : nil
        if file == nil { memory.reserveCapacity(capacity) }
    }

    /// It loses its name at once, so that a crash leaves no data behind.
    private static func makeFile() throws -> any File {
        let path = "\(S3Environment.current["TMPDIR"] ?? "/tmp")/rustfs-part-\(UInt64.random(in: .min ... .max))"
        do {
            let file = try POSIXFileSystem().open(path, .createNew)
            try POSIXFileSystem().unlink(path)
            return file
        } catch {
            throw TransferError(.unwritable, "Parts above 8 MiB need a writable directory: set TMPDIR (\(error)).")
        }
    }

    mutating func append(_ bytes: [UInt8]) throws {
        if let file { try file.write(bytes, at: UInt64(byteCount)) } else { memory.writeBytes(bytes) }
        hash.update(data: bytes)
        byteCount += bytes.count
    }

    mutating func clear() {
        memory.clear()
        hash = Insecure.MD5()
        byteCount = 0
    }

    var md5: [UInt8] { Array(hash.finalize()) }

    /// Each call starts at the beginning.
    var content: @Sendable () -> any StreamedContent {
        { [file, memory, byteCount] in Reader(file, memory, byteCount: UInt64(byteCount)) }
    }

    private final class Reader: StreamedContent {
        private static let pieceByteCount = 256 << 10

        let byteCount: UInt64
        private let file: (any File)?
        private let memory: ByteBuffer
        private let position = Atomic(0)

        init(_ file: (any File)?, _ memory: ByteBuffer, byteCount: UInt64) {
            (self.file, self.memory, self.byteCount) = (file, memory, byteCount)
        }

        func next() throws -> ByteBuffer? {
            let start = position.add(Self.pieceByteCount, ordering: .relaxed).oldValue
            let count = min(Self.pieceByteCount, Int(byteCount) - start)
            guard count > 0 else { return nil }
            guard let file else { return memory.getSlice(at: start, length: count) }
            return ByteBuffer(bytes: try file.readBytes(at: UInt64(start), byteCount: count))
        }
    }
}
