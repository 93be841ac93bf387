internal import FileAccess

/// Work for the disk that only a few synchronizations have.
typealias OccasionalStep = @Sendable () throws(FileSystemError) -> Void

/// Fails a write whose segment has been deleted, replaced or emptied from outside, for example by a job that cleans up `*.log`.
/// Nothing that is written to it would survive a restart.
struct SegmentCheck: Sendable {
    let knownEnd: KnownEnd?
    /// Everything before it may have been acknowledged.
    let writtenEnd: LogPosition
    let fileSystem: any FileSystem

    func perform(for chunk: LogWrite.Chunk) throws(FileSystemError) {
        // One wrong answer should not stop a node.
        guard (0..<2).allSatisfy({ _ in chunk.file.isLost(byteCountMin: chunk.fileByteCount) }) else { return }
        // The next start must refuse a copy that lacks the latest writes. This file may have been replaced too, so it is opened again.
        if let knownEnd, let file = try? fileSystem.open(knownEnd.file.path, .createIfMissing) {
            try? KnownEnd(file: file, identity: knownEnd.identity).write(writtenEnd, isDurable: true)
        }
        throw FileSystemError(
            number: FileSystemError.Code.notFound.number, operation: "something has deleted, replaced or truncated",
            path: chunk.file.path)
    }
}

extension SegmentedLog {
    /// Moves the known end, once all that is written has become durable: for a new segment, each further mebibyte and a seal.
    func updateOfKnownEnd() -> OccasionalStep? {
        let isDue = written.end.segment != durable.end.segment || written.end.offset >> 20 != durable.end.offset >> 20
        guard isDue || lastBatchIsSeal, let knownEnd else { return nil }
        // The newest batch is left out: it may be a seal, whose loss does no harm.
        let openingEnd = LogPosition(segment: written.end.segment, offset: UInt64(2 * LogFormat.blockByteCount))
        let position = max(written.coveredEnd, openingEnd)
        // Nothing is covered before the first write since the log was opened.
        let isNewSegment = written.end.segment != durable.end.segment || durable.coveredEnd.segment == 0
        return { () throws(FileSystemError) in try knownEnd.write(position, isDurable: isNewSegment) }
    }
}
