internal import FileAccess
package import Raft

extension SegmentedLog {
    /// Durable entries from `first` up to `last`, from the disk: as many as fit into `byteCountMax` bytes of records, at least one.
    ///
    /// - Throws: `.compacted` or `.beyondEnd` when the log does not hold them durably; `.refused` when the disk gives something else
    ///   back than was written; `.file` when it gives nothing. A failed read leaves the log usable.
    package func entries(from first: LogIndex, through last: LogIndex, byteCountMax: Int) throws(LogError) -> [Entry] {
        try plan(from: first, through: last, byteCountMax: byteCountMax).perform()
    }

    /// What a read needs to know of the log, so that it can be performed while others use it.
    package func plan(from first: LogIndex, through last: LogIndex, byteCountMax: Int) throws(LogError) -> LogRead {
        guard first > contents.baseIndex else { throw .compacted(firstIndex: contents.baseIndex.next) }
        guard first <= last, last <= durableIndex else { throw .beyondEnd(lastIndex: durableIndex) }
        var read = LogRead(identity: identity)
        var index = first
        var byteCount = 0
        while index <= last, byteCount < byteCountMax || index == first {
            let segment = table.segment(of: index)
            let start = segment.offset(of: index)
            var offsets: [UInt32] = []
            while index <= last, segment.holds(index) {
                let end = segment.limit(of: index)
                // An estimate from above: a record ends before the next begins.
                if !(offsets.isEmpty && index == first), byteCount + (end - segment.offset(of: index)) > byteCountMax { break }
                byteCount += end - segment.offset(of: index)
                offsets.append(UInt32(truncatingIfNeeded: segment.offset(of: index)))
                index = index.next
            }
            guard let lastOffset = offsets.last else { break }
            let end = segment.limit(of: index.previous)
            precondition(Int(lastOffset) < end, "an entry lies before its end")
            read.pieces.append(
                LogRead.Piece(
                    file: segment.reader, segment: segment.number, start: start, end: end, offsets: offsets,
                    firstIndex: index + -offsets.count))
        }
        return read
    }
}

/// Where entries are in the files.
package struct LogRead: Sendable {
    struct Piece: Sendable {
        var file: any File
        var segment: UInt64
        var start: Int
        var end: Int
        var offsets: [UInt32]
        var firstIndex: LogIndex
    }

    let identity: LogIdentity
    var pieces: [Piece] = []

    /// Blocks on the disk. A segment that was reused since the plan was made is seen as damage: the caller asks
    /// then whether the log still holds the entries.
    package func perform() throws(LogError) -> [Entry] {
        var entries: [Entry] = []
        for piece in pieces { try read(piece, into: &entries) }
        return entries
    }

    private func read(_ piece: Piece, into entries: inout [Entry]) throws(LogError) {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: piece.end - piece.start, alignment: 16)
        defer { unsafe buffer.deallocate() }
        let count: Int
        do {
            count = try unsafe piece.file.read(into: buffer, at: UInt64(piece.start))
        } catch {
            throw .file(error)
        }
        let seed = PlaceSeed(clusterID: identity.clusterID, segment: piece.segment)
        let bytes = unsafe UnsafeRawBufferPointer(buffer.part(..<count))
        entries.reserveCapacity(entries.count + piece.offsets.count)
        for (number, offset) in piece.offsets.enumerated() {
            let index = piece.firstIndex + number
            func refusal(_ finding: RecoveryFinding, _ detail: String) -> LogError {
                .refused(LogRefusal(finding, file: piece.file.path, offset: UInt64(offset), detail))
            }
            guard Int(offset) - piece.start < count else {
                throw refusal(.damage, "the file ends before entry \(index)")
            }
            let record: LogRecord
            do {
                record = try unsafe LogRecord(
                    decoding: bytes.part((Int(offset) - piece.start)...), at: Int(offset),
                    groupID: identity.groupID, seed: seed)
            } catch {
                throw refusal(.damage, "entry \(index) is damaged")
            }
            guard record.kind == .entry, record.index == index, let type = EntryType(rawValue: record.detail) else {
                throw refusal(.damage, "found another record where entry \(index) should be")
            }
            unsafe entries.append(Entry(index: index, term: record.term, type: type, payload: Array(record.payload)))
        }
    }
}
