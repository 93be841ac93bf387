package import FileAccess
internal import Raft

extension SegmentedLog {
    /// What the caller knows of the directory.
    package enum Expectation: Sendable {
        /// The node had a log there before: an empty directory is a loss, not a beginning.
        case existing
        /// A log is begun if there is none.
        case any
    }

    /// Opens the log in a directory, or begins one, by the decision table of docs/formats/log.md.
    ///
    /// - Parameter directory: made if it is missing.
    /// - Throws: `.refused` with what was found and where; `.file`; `.noSpace` when a new log does not fit on the disk.
    package static func open(
        directory: String, fileSystem: any FileSystem, identity: LogIdentity, settings: LogSettings,
        expecting: Expectation = .any
    ) throws(LogError) -> (log: SegmentedLog, recovered: RecoveredLog) {
        precondition(
            (LogFormat.segmentByteCountMin...LogFormat.segmentByteCountMax).contains(settings.segmentByteCount)
                && settings.segmentByteCount.isMultiple(of: LogFormat.blockByteCount), "a segment is some blocks")
        var recovery = LogRecovery(directory: directory, fileSystem: fileSystem, identity: identity, settings: settings)
        do {
            return try recovery.open(expecting)
        } catch let error as LogError {
            throw error
        } catch let refusal as LogRefusal {
            throw .refused(refusal.file == directory ? refusal : refusal.inside(directory))
        } catch let error as FileSystemError {
            throw error.code == .noSpace ? .noSpace : .file(error)
        } catch {
            preconditionFailure("recovery throws these three: \(error)")
        }
    }
}

/// One opening of a log: reads files, lets `SegmentSurvey` and `LogReplay` decide, and carries out what they say.
struct LogRecovery {
    let directory: String
    let fileSystem: any FileSystem
    let identity: LogIdentity
    let settings: LogSettings
    private var report = RecoveryReport()
    private var buffer = AlignedBuffer(capacity: 1)
    private var knownEnd: LogPosition?

    init(directory: String, fileSystem: any FileSystem, identity: LogIdentity, settings: LogSettings) {
        self.directory = directory
        self.fileSystem = fileSystem
        self.identity = identity
        self.settings = settings
    }

    mutating func open(_ expecting: SegmentedLog.Expectation) throws -> (SegmentedLog, RecoveredLog) {
        try fileSystem.makeDirectories(directory)
        let facts = try survey()
        let survey = try SegmentSurvey(facts, identity: identity)
        if facts.isEmpty {
            guard case .any = expecting else {
                throw LogRefusal(.logMissing, file: directory, offset: 0, "this node's log is missing")
            }
            note(.noSegments, directory, 0)
        }
        var replay = LogReplay(identity: identity)
        var live = survey.live.map { facts[$0] }
        var ahead = survey.ahead.map { facts[$0] }
        let files = try live.map { fact in
            try ReservePlan.open(path(fact.name), number: fact.number, byteCount: Int(fact.byteCount), in: fileSystem)
        }
        for (position, file) in files.enumerated() {
            let next = position + 1 < live.count ? live[position + 1] : nil
            // The disk brings the next segment while this one is looked at.
            if next != nil { files[position + 1].reader.startReadahead(from: 0, byteCount: UInt64(file.byteCount)) }
            try self.replay(file, before: next, into: &replay, ahead: ahead.first)
        }
        if let last = live.last, replay.table.segments.last?.number != last.number {
            // Its header is there, its opening batch is not: it was never begun.
            live.removeLast()
            ahead.insert(last, at: 0)
            if live.isEmpty { try examineUnbegun(last, expecting, survey.gap) }
        } else if live.isEmpty, let first = ahead.first {
            try examineBeginning(first, expecting)
        }
        if let gap = survey.gap, let first = replay.table.segments.first, !settings.acceptsLostEnd,
            first.baseIndex > replay.table.contents.snapshot?.index ?? LogIndex.zero
        {
            throw gap
        }
        // Only now: the header could also be what a misdirected write left in the last segment, which its batches would have
        // shown.
        for fact in survey.duplicates.map({ facts[$0] }) {
            note(.duplicateSegment, fact.name, 0)
            try fileSystem.unlink(path(fact.name))
            ahead.removeAll { $0.number == fact.number }
        }
        try makeDurable(replay.table.segments.last)
        return try finish(replay, reserves: ahead, leftovers: survey.behind.map { facts[$0] })
    }

    // MARK: Files

    /// The first block and the size of each file that has a segment's name.
    private mutating func survey() throws -> [SegmentFacts] {
        var facts: [SegmentFacts] = []
        for name in try fileSystem.list(directory).sorted() {
            guard let number = LogFormat.segmentNumber(name) else {
                let suffix = LogFormat.temporarySuffix
                if name.hasSuffix(suffix), LogFormat.segmentNumber(String(name.dropLast(suffix.count))) != nil {
                    note(.unfinishedReserve, name, 0)
                    try fileSystem.unlink(path(name))
                } else if name == LogFormat.knownEndName {
                    knownEnd = try KnownEnd(file: fileSystem.open(path(name), .read), identity: identity).read()
                } else if name != "MARK", !name.hasPrefix("superseded-") {
                    // The mark says which node the directory belongs to, and a promotion sets the old log aside here
                    // (docs/formats/identity.md).
                    note(.foreignFile, name, 0)
                }
                continue
            }
            let file = try fileSystem.open(path(name), .read)
            let block = UnsafeMutableRawBufferPointer.allocate(byteCount: LogFormat.blockByteCount, alignment: 16)
            defer { unsafe block.deallocate() }
            let count = try unsafe file.read(into: block, at: 0)
            let header: Result<SegmentHeader, SegmentHeader.Fault>
            do throws(SegmentHeader.Fault) {
                header = unsafe .success(try SegmentHeader(decoding: UnsafeRawBufferPointer(block).part(..<count)))
            } catch {
                header = .failure(error)
            }
            facts.append(SegmentFacts(name: name, number: number, byteCount: try file.byteCount(), header: header))
        }
        return facts
    }

    /// Reads a segment from its start, as far as `byteCount`.
    private func read(_ file: any File, byteCount: Int) throws(FileSystemError) -> UnsafeRawBufferPointer {
        buffer.removeAll()
        let target = unsafe buffer.extend(by: byteCount)
        return unsafe UnsafeRawBufferPointer(target).part(..<(try file.read(into: target, at: 0)))
    }

    private func scan(_ bytes: UnsafeRawBufferPointer, _ number: UInt64, _ byteCount: UInt64, _ name: String) -> SegmentScan {
        unsafe SegmentScan(
            bytes, segment: number, segmentByteCount: Int(byteCount), identity: identity, file: name)
    }

    // MARK: Replay

    /// Replays one segment; if it is the last, decides what its end is, and cuts a torn tail.
    ///
    /// - Parameter next: the segment after it, which was begun when all of this one was durable.
    /// - Parameter ahead: the file after the last one, in case its header is all that is damaged.
    private mutating func replay(
        _ segment: PreparedSegment, before next: SegmentFacts?, into replay: inout LogReplay, ahead: SegmentFacts?
    ) throws {
        let name = LogFormat.segmentName(segment.number)
        if let next, case .success(let header) = next.header {
            let end = Int(clamping: header.previousEnd)
            guard end <= segment.byteCount else { throw damage(next.name, 64) }
            let bytes = try unsafe read(segment.reader, byteCount: end)
            let reached = try unsafe replay.replay(
                scan(bytes, segment.number, UInt64(segment.byteCount), name), of: Segment(segment), file: name)
            guard reached == end else { throw damage(name, reached) }
            return
        }
        let bytes = try unsafe read(segment.reader, byteCount: segment.byteCount)
        let whole = unsafe scan(bytes, segment.number, UInt64(segment.byteCount), name)
        let end = try replay.replay(whole, of: Segment(segment), file: name)
        var evidence = whole.evidence(from: end)
        let cutEnd = evidence.end
        var aheadEnd = 0
        if let ahead {
            let file = try fileSystem.open(path(ahead.name), .read)
            let bytes = try unsafe read(file, byteCount: Int(ahead.byteCount))
            let found = unsafe scan(bytes, ahead.number, ahead.byteCount, ahead.name).evidence(from: 0)
            evidence.synchronizedEnd = max(evidence.synchronizedEnd, found.synchronizedEnd)
            aheadEnd = found.end
        }
        let position = LogPosition(segment: segment.number, offset: UInt64(end))
        // The decision that everything hangs on: before this was acknowledged as durable, a batch behind it said so.
        if evidence.synchronizedEnd > position {
            let isHeader = aheadEnd > 0 && evidence.synchronizedEnd.segment > segment.number
            throw isHeader
                ? LogRefusal(.damagedHeader, file: ahead?.name ?? name, offset: 0, "the segment's header is damaged")
                : damage(name, end)
        }
        if let knownEnd, knownEnd > position, !settings.acceptsLostEnd {
            throw LogRefusal(
                .lostEnd, file: LogFormat.segmentName(knownEnd.segment),
                offset: knownEnd.segment == segment.number ? position.offset : 0,
                "the segment was durable up to byte \(knownEnd.offset), but has been deleted, emptied or overwritten")
        }
        // Reserves have no gaps and are never empty. Only the known end could show that the lost file was one of them.
        if knownEnd == nil, let ahead, ahead.number > segment.number + 1 || ahead.byteCount == 0, !settings.acceptsLostEnd {
            throw LogRefusal(
                .lostEnd, file: LogFormat.segmentName(segment.number + 1), offset: 0,
                "the segment has been deleted or emptied, and may have been in use")
        }
        let isOpening = end == LogFormat.blockByteCount
        guard cutEnd > end || aheadEnd > 0 || isOpening else {
            note(.cleanEnd, name, end)
            return
        }
        note(isOpening ? .tornOpening : .tornTail, name, end)
        if let ahead, aheadEnd > 0 { try zero(try fileSystem.open(path(ahead.name), .update), 0..<aheadEnd) }
        if isOpening {
            try zero(segment.reader, 0..<max(cutEnd, LogFormat.blockByteCount))
        } else if cutEnd > end {
            try zero(segment.reader, end..<cutEnd)
        }
    }

    /// No segment is in use, but there are files: a log that was begun and never got to its first synchronization, or one whose
    /// only header is damaged.
    private mutating func examineBeginning(_ fact: SegmentFacts, _ expecting: SegmentedLog.Expectation) throws {
        let file = try fileSystem.open(path(fact.name), .update)
        let evidence = unsafe scan(try read(file, byteCount: Int(fact.byteCount)), fact.number, fact.byteCount, fact.name)
            .evidence(
                from: 0)
        guard evidence.synchronizedEnd == LogPosition(segment: 0, offset: 0) else {
            throw LogRefusal(.damagedHeader, file: fact.name, offset: 0, "the segment's header is damaged")
        }
        guard case .any = expecting else {
            throw LogRefusal(.logMissing, file: directory, offset: 0, "this node had a log here, but no segment was started")
        }
        if evidence.end > 0 {
            note(.tornOpening, fact.name, 0)
            try zero(file, 0..<evidence.end)
        }
    }

    /// The only segment has a header and no opening batch: a log that was never begun, unless the header names an earlier
    /// segment.
    private func examineUnbegun(
        _ fact: SegmentFacts, _ expecting: SegmentedLog.Expectation, _ gap: LogRefusal?
    ) throws(LogRefusal) {
        if let gap, case .success(let header) = fact.header, header.previousEnd > 0 { throw gap }
        guard case .any = expecting else {
            throw LogRefusal(.logMissing, file: directory, offset: 0, "this node had a log here, but no segment was started")
        }
    }

    private func damage(_ name: String, _ offset: Int) -> LogRefusal {
        LogRefusal(.damage, file: name, offset: UInt64(offset), "a durable batch is damaged")
    }

    /// Zeros leave no valid header behind the end, so that nothing can ever join what is written there next.
    private func zero(_ file: any File, _ range: Range<Int>) throws(FileSystemError) {
        let zeros = [UInt8](repeating: 0, count: min(range.count, 1 << 20))
        for offset in stride(from: range.lowerBound, to: range.upperBound, by: zeros.count) {
            let count = min(zeros.count, range.upperBound - offset)
            try file.write(count == zeros.count ? zeros : Array(zeros.prefix(count)), at: UInt64(offset))
        }
        try file.synchronize()
    }

    /// What a killed process wrote may be in the system's cache only: nothing may depend on it before it is durable. Segments
    /// before the last were synchronized when the next one was begun.
    ///
    /// After a synchronization that failed the cache may hold what it believes to be on the disk and is not (Linux forgets such
    /// pages), so that another synchronization proves nothing: what no batch says to be durable is written once more. The bytes
    /// are the same, so that a crash meanwhile changes nothing. Direct writes never were in the cache.
    private mutating func makeDurable(_ segment: Segment?) throws(FileSystemError) {
        guard let segment else { return }
        if !segment.isDirect { try rewriteTail(of: segment) }
        try segment.reader.synchronize()
    }

    private mutating func rewriteTail(of segment: Segment) throws(FileSystemError) {
        let bytes = try unsafe read(segment.reader, byteCount: segment.end)
        let stated = unsafe scan(bytes, segment.number, UInt64(segment.byteCount), segment.path).evidence(from: 0)
            .synchronizedEnd
        let start = stated.segment == segment.number ? min(Int(clamping: stated.offset), bytes.count) : 0
        if start < bytes.count {
            try unsafe segment.reader.write(bytes.part(start...), at: UInt64(start))
        }
    }

    // MARK: The log that comes of it

    private mutating func finish(
        _ replay: LogReplay, reserves: [SegmentFacts], leftovers: [SegmentFacts]
    ) throws -> (SegmentedLog, RecoveredLog) {
        var next = (replay.table.segments.last?.number ?? 0) + 1
        var prepared: [PreparedSegment] = []
        for fact in reserves {
            // Not renamed: a crash could leave it both names, and nothing in it tells.
            guard fact.number == next, fact.byteCount == UInt64(settings.segmentByteCount),
                prepared.count < settings.reserveCountMax
            else {
                note(.unfinishedReserve, fact.name, Int(clamping: fact.byteCount))
                continue
            }
            note(.reserve, fact.name, 0)
            prepared.append(
                try ReservePlan.open(path(fact.name), number: next, byteCount: Int(fact.byteCount), in: fileSystem))
            next += 1
        }
        // From the end, because a gap that a crash left would look like a lost segment.
        for fact in reserves.reversed() where !prepared.contains(where: { $0.number == fact.number }) {
            try fileSystem.unlink(path(fact.name))
            try fileSystem.synchronizeDirectory(directory)
        }
        let endFile = try openKnownEnd(isNewLog: replay.table.segments.isEmpty)
        try fileSystem.synchronizeDirectory(directory)
        let log = SegmentedLog(
            directory: directory, fileSystem: fileSystem, identity: identity, settings: settings, table: replay.table,
            reserves: prepared, nextReserveNumber: next, nextSequence: replay.nextSequence ?? 1)
        log.knownEnd = endFile
        for fact in leftovers {
            note(.leftover, fact.name, 0)
            // Without a header that names its log it is deleted, not reused.
            guard case .success = fact.header else {
                try fileSystem.unlink(path(fact.name))
                continue
            }
            log.released.append(.init(path: path(fact.name), byteCount: Int(clamping: fact.byteCount)))
        }
        // The caller may rely on what the log holds until it moves this floor.
        if !replay.table.segments.isEmpty { log.retentionFloor = replay.table.contents.baseIndex }
        try log.start()
        report.segmentCount = log.segmentCount
        report.byteCount = log.byteCount
        return (log, try log.recovered(report))
    }

    /// - Returns: nil if there is none and none can be made: the disk is full, or the log is only being read.
    private func openKnownEnd(isNewLog: Bool) throws(FileSystemError) -> KnownEnd? {
        let path = path(LogFormat.knownEndName)
        if isNewLog { try fileSystem.removeAll(path) }
        do { return KnownEnd(file: try fileSystem.open(path, .createIfMissing), identity: identity) } catch {
            guard error.code == .noSpace || error.code == .notFound else { throw error }
            return nil
        }
    }

    private func path(_ name: String) -> String { directory + "/" + name }

    private mutating func note(_ finding: RecoveryFinding, _ file: String, _ offset: Int) {
        report.findings.append(.init(finding, file: file, offset: UInt64(offset)))
    }
}

extension SegmentedLog {
    /// Begins an empty log's first segment, and makes what was recovered covered.
    fileprivate func start() throws(LogError) {
        let hasRoom = try maintain()
        if table.segments.isEmpty {
            guard hasRoom || !reserves.isEmpty else { throw .noSpace }
            beginSegment()
        } else {
            try seal()
        }
        try write()
        try synchronize()
        try maintain()
    }

    fileprivate func recovered(_ report: RecoveryReport) throws(LogError) -> RecoveredLog {
        let contents = table.contents
        return RecoveredLog(
            hardState: contents.hardState, snapshot: contents.snapshot, baseIndex: contents.baseIndex,
            baseTerm: contents.baseTerm,
            lastIndex: contents.lastIndex, lastTerm: contents.lastTerm, termRuns: contents.termRuns,
            configurationEntries: contents.configurationEntries, newestEntries: try newestEntries(), report: report)
    }

    /// As many of the last entries as the settings ask for.
    private func newestEntries() throws(LogError) -> [Entry] {
        var first = table.contents.lastIndex
        var byteCount = 0
        while first > table.contents.baseIndex {
            let segment = table.segment(of: first)
            byteCount += segment.limit(of: first) - segment.offset(of: first) + MemoryLayout<Entry>.stride
            let count = table.contents.lastIndex - first + 1
            if count > settings.newestEntryCountMax || byteCount > settings.newestByteCountMax { break }
            first = first.previous
        }
        guard first < table.contents.lastIndex else { return [] }
        return try entries(
            from: first.next, through: table.contents.lastIndex, byteCountMax: .max)
    }
}
