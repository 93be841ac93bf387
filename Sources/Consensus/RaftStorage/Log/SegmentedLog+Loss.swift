internal import FileAccess

/// Work for the disk that only a few writes or synchronizations have.
typealias OccasionalStep = @Sendable () throws(FileSystemError) -> Void

/// Guards against segments that are deleted or emptied from outside, for example by a job that cleans up `*.log`.
/// They apply to a new segment, to each further mebibyte and to a seal.
extension SegmentedLog {
    /// Fails a write whose files have lost their names or their size, because nothing in them would survive a restart.
    func checkOfSegments(upTo end: LogPosition) -> OccasionalStep? {
        guard isMilestone(from: written.end, to: end) else { return nil }
        let files = table.segments.filter { $0.number >= written.end.segment }.map { ($0.path, UInt64($0.byteCount)) }
        return { [fileSystem] () throws(FileSystemError) in
            for (path, byteCount) in files {
                do throws(FileSystemError) {
                    if try fileSystem.status(path).byteCount >= byteCount { continue }
                } catch {
                    guard error.code == .notFound else { continue }
                }
                throw FileSystemError(
                    number: FileSystemError.Code.notFound.number, operation: "something has deleted or truncated", path: path)
            }
        }
    }

    /// Moves the known end, once all that is written has become durable.
    func updateOfKnownEnd() -> OccasionalStep? {
        guard isMilestone(from: durable.end, to: written.end), let knownEnd else { return nil }
        // The newest batch is left out: it may be a seal, whose loss does no harm.
        let openingEnd = LogPosition(segment: written.end.segment, offset: UInt64(2 * LogFormat.blockByteCount))
        let position = max(written.coveredEnd, openingEnd)
        // Nothing is covered before the first write since the log was opened.
        let isNewSegment = written.end.segment != durable.end.segment || durable.coveredEnd.segment == 0
        return { () throws(FileSystemError) in try knownEnd.write(position, isDurable: isNewSegment) }
    }

    private func isMilestone(from start: LogPosition, to end: LogPosition) -> Bool {
        lastBatchIsSeal || start.segment != end.segment || start.offset >> 20 != end.offset >> 20
    }
}
