import KeyValueStore

/// A version that is removed from a versioned bucket leaves a gap, so that no read of the past takes another version for it.
///
/// Writes need none of this. The only version that they remove is a null version, and `LookingBack` takes all that came before a null
/// version as unknown.
extension MetadataStateMachine {
    /// What must be read before a version is removed.
    struct Removal {
        fileprivate let recordKey: [UInt8]
        fileprivate let stored: Stored<PastGaps>?
        fileprivate let writtenMilliseconds: UInt64
        /// The latest point at which it stopped being the newest.
        fileprivate let end: (index: UInt64, milliseconds: UInt64)
    }

    @inline(never)
    mutating func startGaps(at milliseconds: UInt64, _ writer: inout DigestingTransaction<some KeyValueTransaction>) {
        let start =
            nextBucketID.value == 1 ? GapsStart() : GapsStart(appliedIndex: appliedIndex, coordination, now: milliseconds)
        writer.put(start.encode(), for: KeySchema.gapsStart, in: KeySchema.system, replacing: nil)
        recordsGaps = true
    }

    /// Nil if the version leaves no trace.
    func removal(
        of version: StoredVersion, from state: KeyState, _ context: ChangeContext,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> Removal? {
        guard recordsGaps, state.bucket.versioning != .unversioned else { return nil }
        let recordKey = KeySchema.gaps(state.bucket.id, state.objectKey)
        let stored = try writer.read(recordKey, in: KeySchema.system, PastGaps.decode)
        var written = try writtenMilliseconds(of: version, writer)
        var end = (index: context.position.index, milliseconds: context.timestamp)
        if let newest = state.newest, newest.position != version.position {
            if let successor = try successor(of: version, state, stored?.record, writer) {
                end = successor
            } else {
                end = (newest.position.index, try writtenMilliseconds(of: newest, writer))
            }
        }
        // A date in the future says nothing about when its version was written.
        let horizon = context.timestamp &+ FutureDates.marginMilliseconds
        if written > horizon { written = 0 }
        end.milliseconds = min(end.milliseconds, horizon)
        return Removal(recordKey: recordKey, stored: stored, writtenMilliseconds: written, end: end)
    }

    /// - Parameter wasLast: the key has no version left.
    func leaveGap(
        _ removal: Removal, of version: StoredVersion, _ state: KeyState, wasLast: Bool,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        var gap = PastGap(
            startIndex: version.position.index, endIndex: removal.end.index, startMilliseconds: removal.writtenMilliseconds,
            endMilliseconds: removal.end.milliseconds)
        // Finding no version gives the same answer as finding this marker did.
        if wasLast, version.head.isDeleteMarker, version.head.etag != Self.tagOfLoss {
            (gap.endIndex, gap.endMilliseconds) = (version.position.index, removal.writtenMilliseconds)
        }
        if version.head.isNull { (gap.startIndex, gap.startMilliseconds) = (0, 0) }
        var gaps = removal.stored?.record ?? PastGaps()
        gaps.add(gap)
        guard let first = gaps.periods.first else { return }
        guard wasLast else {
            writer.put(gaps.encode(), for: removal.recordKey, in: KeySchema.system, replacing: removal.stored?.contribution)
            return
        }

        if let stored = removal.stored { writer.delete(removal.recordKey, in: KeySchema.system, removing: stored.contribution) }
        let summaryKey = KeySchema.vanishedKeys(of: state.bucket.id)
        let before = try writer.read(summaryKey, in: KeySchema.system, VanishedKeys.decode)
        var summary = before?.record ?? VanishedKeys(extent: first)
        let slot = KeySchema.vanishedKey(summary.count, of: state.bucket.id)
        let oldest = try writer.read(slot, in: KeySchema.system, VanishedKey.decode)
        if let oldest { summary.forget(oldest.record) }
        summary.count += 1
        summary.extent = gaps.periods.reduce(summary.extent) { $0.joined(with: $1) }
        let vanished = VanishedKey(key: state.objectKey, gaps: gaps)
        writer.put(vanished.encode(), for: slot, in: KeySchema.system, replacing: oldest?.contribution)
        writer.put(summary.encode(), for: summaryKey, in: KeySchema.system, replacing: before?.contribution)
    }

    func deleteVanishedKeys(of bucket: BucketView, _ writer: inout DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop)
    {
        guard recordsGaps, bucket.versioning != .unversioned else { return }
        var records: [(key: [UInt8], contribution: StateDigest)] = []
        let (start, end) = (KeySchema.vanishedKeys(of: bucket.id), KeySchema.pastVanishedKeys(of: bucket.id))
        try writer.scan(KeySchema.system, from: start, to: end, { _ in }) { (key, stored) throws(ApplyStop) in
            records.append((key, stored.contribution))
            return true
        }
        for record in records { writer.delete(record.key, in: KeySchema.system, removing: record.contribution) }
    }

    /// The next newer version, or one after it. The search leaves out the next gap, because the store may still have to step over
    /// each version that was deleted there.
    private func successor(
        of version: StoredVersion, _ state: KeyState, _ gaps: PastGaps?,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> (index: UInt64, milliseconds: UInt64)? {
        func place(ofEntry index: UInt64) -> [UInt8] {
            KeySchema.version(state.bucket.id, state.objectKey, CommitPosition(index: index, offset: .max))
        }
        let all = KeySchema.allOf(state.bucket.id, state.objectKey)
        var ranges = [(start: all, end: version.key)]
        if let gap = gaps?.periods.first(where: { $0.endIndex > version.position.index }) {
            ranges = [(place(ofEntry: gap.startIndex), version.key), (all, place(ofEntry: gap.endIndex - 1))]
        }
        for range in ranges where range.start.lexicographicallyPrecedes(range.end) {
            guard let found = try writer.last(KeySchema.objects, from: range.start, to: range.end, Self.decodeWritten) else {
                continue
            }
            guard let position = unsafe KeySchema.versionPosition(in: found.key.span.bytes) else {
                throw .damaged("VersionRecord", "its key is malformed")
            }
            return (position.index, found.record)
        }
        return nil
    }

    private func writtenMilliseconds(of version: StoredVersion, _ writer: DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> UInt64
    {
        guard let stored = try writer.read(version.key, in: KeySchema.objects, Self.decodeWritten) else {
            throw .damaged("VersionRecord", "it cannot be read again")
        }
        return stored.record
    }

    private static func decodeWritten(_ bytes: RawSpan) throws(RecordDamage) -> UInt64 {
        try VersionRecordHead.decode(bytes).writtenMilliseconds(in: bytes)
    }
}
