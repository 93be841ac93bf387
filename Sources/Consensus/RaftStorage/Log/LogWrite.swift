package import FileAccess
internal import Raft

/// Bytes on their way to the disk, taken out of the log so that no thread waits for its lock meanwhile.
package struct LogWrite: Sendable {
    struct Chunk: Sendable {
        var file: any File
        var fileByteCount: Int
        var offset: Int
        /// Where its bytes lie in the buffer.
        var start: Int
        var byteCount: Int
        /// The file before, if this chunk begins a segment: it has to be durable first, because the new header says that it is.
        var synchronizesFirst: (any File)?
    }

    let buffer: AlignedBuffer
    let chunks: [Chunk]
    let check: SegmentCheck

    /// Blocks on the disk. An error is final for the log.
    package func perform() throws(FileSystemError) {
        for chunk in chunks { try check.perform(for: chunk) }
        for chunk in chunks {
            try chunk.synchronizesFirst?.synchronize()
            let bytes = unsafe UnsafeRawBufferPointer(buffer.bytes).part(chunk.start..<chunk.start + chunk.byteCount)
            try unsafe chunk.file.write(bytes, at: UInt64(chunk.offset))
        }
    }
}

/// Makes durable what was written.
package struct LogSynchronization: Sendable {
    /// Nil where writes are durable when they return.
    let file: (any File)?
    let update: OccasionalStep?

    /// Blocks on the disk. An error is final for the log.
    package func perform() throws(FileSystemError) {
        try file?.synchronize()
        try update?()
    }
}

/// How far a write goes.
struct LogMarks: Sendable {
    var end: LogPosition
    /// What the newest written batch header says was synchronized before it.
    var coveredEnd: LogPosition
    var lastIndex: LogIndex
    var snapshotIndex: LogIndex
}
