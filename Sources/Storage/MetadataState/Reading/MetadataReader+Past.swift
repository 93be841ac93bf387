import KeyValueStore

extension MetadataReader {
    /// Goes on looking for the version that was the newest of a key at a moment.
    /// - Parameter present: milliseconds UTC; later dates are known to be wrong.
    /// - Parameter isUpgraded: the cluster is at `ClusterVersion.safeDefaults`, so no past is told that may have unrecorded gaps.
    /// - Throws: `.noSuchKey` if that was a delete marker; `.pastUnknown`; `.invalidArgument` for a moment that is still to come.
    @specialized(where Reader == RocksDBSnapshot)
    package func findVersion(
        _ request: FindVersion, in bucket: BucketRecord, into partial: inout PartialPage<ObjectVersionID?>,
        present: UInt64 = .max, isUpgraded: Bool = false
    ) throws(MetadataReadError) {
        try scanVersions(
            request, in: bucket, into: &partial, LookingBack(request.moment, present: present, isUpgraded: isUpgraded))
        guard partial.isComplete, partial.page == nil else { return }
        let (key, vanished) = (request.key.bytes, try vanishedKeys(in: bucket, at: request.moment))
        if vanished.named.contains(key) { throw .unknownVersion }
        if let (first, last) = vanished.unnamed, !key.lexicographicallyPrecedes(first), !last.lexicographicallyPrecedes(key) {
            throw .failed(.forgottenKeys)
        }
    }

    private func scanVersions(
        _ request: FindVersion, in bucket: BucketRecord, into partial: inout PartialPage<ObjectVersionID?>,
        _ lookingBack: consuming LookingBack
    ) throws(MetadataReadError) {
        var position: [UInt8]?
        if case .at(let key) = partial.place { position = key } else { try lookingBack.check(bucket, self) }
        partial.place = .end
        let key = request.key.bytes
        // If the key has versions, they come first of all that begins like it.
        guard
            var scan = try KeyScan.begin(
                reader, family: KeySchema.objects, bucket: bucket.id, range: KeyRange(prefix: key, delimiter: [], marker: []),
                resumingAt: position, tier: tier)
        else { return }
        var laterCount = 0
        while scan.isValid, try scan.objectKey() == key {
            guard laterCount < partial.hiddenCountMax else {
                partial.place = .at(scan.cursor.copiedKey)
                return
            }
            let head = try scan.cursor.decodeValue(VersionRecordHead.decode)
            switch try lookingBack.look(at: head, &scan, bucket, self) {
            case .later: laterCount += 1
            case .unknown: throw .unknownVersion
            case .there:
                let id = head.flags.versionID(at: try scan.versionPosition())
                guard head.isDeleteMarker else {
                    partial.page = id
                    return
                }
                throw .failed(
                    EngineError(.noSuchKey, deleteMarker: id, lastModifiedMilliseconds: head.modifiedMilliseconds))
            }
        }
    }
}

/// Passes over what was written after a moment, so that a scan of a bucket's versions meets first what was the newest then.
///
/// A version that is removed leaves one of the key's `PastGaps`. A null version also goes when the next one is written, and leaves no trace
/// then: if a null version is from after the moment, another one may have been there.
struct LookingBack {
    enum Finding { case there, later, unknown }

    private let moment: Moment
    private let present: UInt64
    private let isUpgraded: Bool
    /// The last key that was found to have no gap at the moment.
    private var wholeKey: [UInt8]?
    /// Nil: the moment is an index, and dates do not matter.
    private var futureDates: FutureDates?
    /// Later versions in a row, and the key that they began with.
    private var laterCount = 0
    private var laterKey: [UInt8] = []

    /// After so many some are leapt over if they are of one key, such as one that is written every second.
    private static var leapCount: Int { 64 }

    init(_ moment: Moment, present: UInt64, isUpgraded: Bool) {
        (self.moment, self.present, self.isUpgraded) = (moment, present, isUpgraded)
        if case .time(let time) = moment { futureDates = FutureDates(time: time, present: present) }
    }

    /// Of a write with that date. - Parameter moment: this one's, or a little later.
    private mutating func finding(
        _ position: CommitPosition, _ date: UInt64, at moment: Moment, _ metadata: MetadataReader<some KeyValueReader>
    ) throws(MetadataReadError) -> Finding {
        if moment.includes(position, date) { return .there }
        guard futureDates?.isFuture(date) == true else { return .later }
        return try futureDates?.finding(at: position.index, metadata) ?? .unknown
    }

    /// - Throws: `.pastUnknown` if nothing can be told of the bucket at that moment; `.invalidArgument` if it is still to come.
    mutating func check(_ bucket: BucketRecord, _ metadata: MetadataReader<some KeyValueReader>) throws(MetadataReadError) {
        guard bucket.versioning != .unversioned else {
            throw .failed(.pastUnknown, "The bucket is not versioned. Enable versioning to read its past states.")
        }
        if let gaps = try metadata.gapsStart(present: present, isUpgraded: isUpgraded), gaps.isAfter(moment),
            bucket.versioned?.position.index ?? 0 <= gaps.index
        {
            throw .pastUnknown(
                "That point is before the upgrade to cluster version 15, when deleted versions left no trace.",
                from: gaps.milliseconds)
        }
        let history = try metadata.changeHistory()
        // A bucket whose record does not tell had versioning before the history began.
        let start = bucket.versioned?.milliseconds ?? history?.firstMilliseconds
        switch moment {
        case .time(let time):
            if let start, futureDates?.isFuture(start) == true, let position = bucket.versioned?.position ?? history?.beginning
            {
                guard try futureDates?.finding(at: position.index, metadata) == .there else {
                    throw .pastUnknown(
                        "A clock error dated the start of the bucket's versioning in the future. Specify a later time, or an index.",
                        from: nil)
                }
                return
            }
            guard time >= bucket.createdMilliseconds || futureDates?.isFuture(bucket.createdMilliseconds) == true else {
                throw .pastUnknown(
                    "The bucket did not exist at that time.", from: start.map { max($0, bucket.createdMilliseconds) })
            }
            guard let start, time >= start else {
                throw .pastUnknown("The bucket was not versioned then, or its versioning start is unknown.", from: start)
            }
        case .index(let index):
            let applied = try metadata.record(KeySchema.applied, in: KeySchema.system, AppliedRecord.decode)?.index ?? 0
            guard index <= applied else {
                throw .failed(.invalidArgument, "The log has not reached index \(index) yet: it is at \(applied).")
            }
            // Positions from before the history may be those of another log, whose state was restored.
            guard let history, index >= max(history.beginning.index, bucket.versioned?.position.index ?? 0) else {
                throw .pastUnknown(
                    "The bucket did not exist or was not versioned at that index, or has been restored since.", from: start)
            }
        }
    }

    /// Tells of the version under the scan whether it was there. If it is a later one, the scan goes on to the next.
    mutating func look<Reader>(
        at head: VersionRecordHead, _ scan: inout KeyScan<Reader>, _ bucket: BucketRecord, _ metadata: MetadataReader<Reader>
    ) throws(MetadataReadError) -> Finding {
        let (position, written) = (try scan.versionPosition(), scan.writtenMilliseconds(head))
        let key = try scan.objectKey()
        if key != wholeKey, try metadata.hasGap(key, in: bucket, at: moment) { return .unknown }
        wholeKey = key
        // A null version may be replaced before it is read, and only its date tells whether it is still the same.
        guard !head.isNull || moment.includes(position, written) else { return .unknown }
        let found = try finding(position, written, at: moment, metadata)
        guard found == .later else {
            laterCount = 0
            // A restore has put this marker in the place of an object. Only a time can name a point before the restore.
            if case .time = moment, head.isDeleteMarker, head.etag == MetadataStateMachine.tagOfLoss { return .unknown }
            return found
        }
        laterCount += 1
        guard laterCount.isMultiple(of: Self.leapCount), !moment.withClockError.includes(position, written)
        else {
            try scan.next()
            return .later
        }
        guard key == laterKey else {
            laterKey = key
            try scan.next()
            return .later
        }
        // What is leapt over is not looked at.
        if let null = try metadata.nullVersion(of: ObjectKey(validated: key), in: bucket),
            !moment.includes(null.position, null.record.writtenMilliseconds)
        {
            return .unknown
        }
        try leap(from: position, &scan, KeySchema.allOf(bucket.id, key), metadata) { KeySchema.version(bucket.id, key, $0) }
        return .later
    }

    /// To the first version that may be from before the moment, by halves.
    private mutating func leap<Reader>(
        from position: CommitPosition, _ scan: inout KeyScan<Reader>, _ versions: [UInt8], _ metadata: MetadataReader<Reader>,
        _ storeKey: (CommitPosition) -> [UInt8]
    ) throws(MetadataReadError) {
        var (early, late) = (UInt64(0), position)
        while late.index - early > 1 {
            let middle = early + (late.index - early) / 2
            try scan.seek(to: storeKey(CommitPosition(index: middle, offset: .max)))
            var isLate = false
            if scan.isValid, scan.cursor.withKey({ $0.starts(with: versions.span) }) {
                let head = try scan.cursor.decodeValue(VersionRecordHead.decode)
                let found = try scan.versionPosition()
                isLate = try finding(found, scan.writtenMilliseconds(head), at: moment.withClockError, metadata) == .later
                if isLate { late = found }
            }
            if !isLate { early = middle }
        }
        try scan.seek(to: storeKey(late))
        try scan.next()
    }
}

extension KeyScan {
    /// - Parameter head: of the version under the cursor.
    fileprivate func writtenMilliseconds(_ head: VersionRecordHead) -> UInt64 {
        cursor.withValue { head.writtenMilliseconds(in: $0) }
    }

    /// Of the version under the cursor.
    func versionPosition() throws(MetadataReadError) -> CommitPosition {
        guard let position = cursor.withKey({ KeySchema.versionPosition(in: $0) }) else {
            throw .failed(.corruption, "a version's key is malformed")
        }
        return position
    }
}

extension EngineError {
    package static let unknownVersion = EngineError(
        .pastUnknown,
        "The object's state at that point is unknown: its version has been deleted, has expired or was replaced while "
            + "versioning was suspended, or a clock error dated it in the future.")
    package static let forgottenKeys = EngineError(
        .pastUnknown,
        "It is unknown which objects existed at that point: more than \(VanishedKeys.countMax) keys have lost all their "
            + "versions since, and their names were not kept.")
}

extension MetadataReadError {
    static let unknownVersion = MetadataReadError.failed(.unknownVersion)

    /// - Parameter milliseconds: from when on the bucket can be looked back at, if that is known.
    fileprivate static func pastUnknown(_ detail: String, from milliseconds: UInt64?) -> MetadataReadError {
        .failed(EngineError(.pastUnknown, detail, lastModifiedMilliseconds: milliseconds))
    }
}
