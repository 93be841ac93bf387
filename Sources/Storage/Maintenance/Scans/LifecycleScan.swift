package import KeyValueStore
package import MetadataState

/// A pass of lifecycle rules over one bucket, as a value. It only reads, so it serves previews too.
///
/// Each step may read a newer state than the one before. What it remembers of a key may then be stale, which the conditions of
/// `ExpireObjects` make harmless.
package struct LifecycleScan: Sendable {
    /// Something that has expired, or is due for a transition.
    package struct Finding: Sendable {
        package var item: ExpireObjects.Item
        package var ruleID: String
        /// Nil for an upload.
        package var versionID: ObjectVersionID?
        /// Of an upload: that of its parts.
        package var size: UInt64 = 0
    }

    /// Keys that begin with one prefix, and the rules that may apply to them.
    private struct Stretch: Sendable {
        var phase: LifecyclePlace.Phase
        var prefix: [UInt8]
        var configuration: LifecycleConfiguration
    }

    /// The versions of the current key that stay.
    private struct Survivors: Sendable {
        var count: UInt64 = 0
        /// `cost` is that of making sure that it can be read.
        var oldest: (position: CommitPosition, written: UInt64, cost: Int)?
        /// The newest version, if it is a delete marker that goes once it is alone.
        var marker: Finding?
    }

    /// Going through so many bytes of records and descriptions costs as much as a plain deletion.
    private static let costByteCount = 4096

    /// Names the documents whose rules these are.
    package let bucket: BucketReference
    package private(set) var place: LifecyclePlace
    package private(set) var scannedCount: UInt64 = 0
    /// Versions that have expired, but stay because they are locked.
    package private(set) var lockedCount: UInt64 = 0
    /// The outside store of each storage class.
    package var stores: [String: String] = [:]
    /// Classes that versions are due for, but that have no store in `stores`.
    package private(set) var strandedClasses: Set<String> = []
    private let id: BucketID
    private let day: LifecycleDay
    /// Those that are still to be read, last one first.
    private var stretches: [Stretch] = []
    /// The key in the store at which the next step begins.
    private var next: [UInt8]
    private var survivors = Survivors()

    package var isDone: Bool { place.phase == .done }

    /// - Parameter place: where an earlier scan stopped.
    package init(
        _ name: String, _ record: BucketRecord, _ configuration: LifecycleConfiguration, from place: LifecyclePlace,
        day: LifecycleDay
    ) {
        bucket =
            record.documents.map { BucketReference(name: name, documents: $0) }
            ?? BucketReference(name: name, requiredOwner: nil)
        (id, self.day, self.place) = (record.id, day, place)
        next = KeySchema.lowerBound(record.id, prefix: place.key)
        let rules = configuration.rules.filter(\.isEnabled).sorted {
            $0.filter.prefix.lexicographicallyPrecedes($1.filter.prefix)
        }
        for phase in [LifecyclePlace.Phase.versions, .uploads] where phase.rawValue >= place.phase.rawValue {
            for rule in rules
            where phase == .versions ? rule.expiresVersions || !rule.transitions.isEmpty : rule.abortUploadDays != nil {
                if stretches.last.map({ $0.phase == phase && rule.filter.prefix.starts(with: $0.prefix) }) != true {
                    let empty = LifecycleConfiguration(rules: [], variesMinimumSize: configuration.variesMinimumSize)
                    stretches.append(Stretch(phase: phase, prefix: rule.filter.prefix, configuration: empty))
                }
                stretches[stretches.count - 1].configuration.rules.append(rule)
            }
        }
        stretches.reverse()
    }

    /// Begins a pass with the bucket's own rules, or goes on with the one in progress. Nil: none is due.
    package static func due(
        in name: String, _ reader: MetadataReader<some KeyValueReader>, passed: UInt64, day: LifecycleDay
    ) throws(MetadataReadError) -> LifecycleScan? {
        guard let record = try reader.bucket(named: name), var place = try reader.lifecycleProgress(of: record)?.place,
            place.isDue(at: passed, day: day), let configuration = try reader.lifecycle(of: record)
        else { return nil }
        if place.phase == .done || place.startedMilliseconds == 0 { place = LifecyclePlace(startedMilliseconds: passed) }
        // If the time has gone back, the pass counts for the earlier day, and is repeated when the later one comes.
        place.startedMilliseconds = min(place.startedMilliseconds, passed)
        return LifecycleScan(name, record, configuration, from: place, day: day)
    }

    /// The operation for the findings of the last step.
    package func request(_ findings: [Finding], passed: UInt64) -> ExpireObjects {
        ExpireObjects(bucket: bucket, passedMilliseconds: passed, items: findings.map(\.item), place: place)
    }

    /// Reads on, and returns what has expired by `passed`. Discard the scan if this throws, or if the findings are not applied.
    /// - Parameter costMax: about the number of plain deletions that applying the findings may cost. One more may be returned.
    @specialized(where Reader == RocksDBSnapshot)
    package mutating func step<Reader: KeyValueReader>(
        _ reader: MetadataReader<Reader>, passed: UInt64, recordCountMax: Int, costMax: Int
    ) throws(MetadataReadError) -> [Finding] {
        var found: [Finding] = []
        var (recordCount, cost) = (0, 0)
        while let stretch = stretches.last {
            if stretch.phase != place.phase { (place.phase, place.key, next) = (stretch.phase, [], []) }
            let start = KeySchema.lowerBound(id, prefix: stretch.prefix)
            let end = KeySchema.upperBound(id, prefix: stretch.prefix)
            if next.lexicographicallyPrecedes(start) { next = start }
            if next.lexicographicallyPrecedes(end) {
                let family = stretch.phase == .versions ? KeySchema.objects : KeySchema.uploads
                var cursor = try reader.cursor(in: family, from: next, to: end)
                while cursor.isValid {
                    next = cursor.copiedKey
                    guard let key = unsafe KeySchema.objectKey(in: next.span.bytes) else {
                        throw .failed(.corruption, "a record's key is malformed")
                    }
                    if key != place.key { finishKey(&found) }
                    place.key = key
                    guard recordCount < recordCountMax, cost + found.count < costMax else { return found }
                    cost +=
                        stretch.phase == .versions
                        ? try visitVersion(cursor, reader, stretch.configuration, passed, &found)
                        : try visitUpload(cursor, reader, stretch.configuration, passed, &found)
                    recordCount += 1
                    scannedCount += 1
                    try cursor.step()
                }
            }
            finishKey(&found)
            stretches.removeLast()
        }
        (place.phase, place.key) = (.done, [])
        return found
    }

    private mutating func finishKey(_ found: inout [Finding]) {
        if survivors.count == 1, let marker = survivors.marker { found.append(marker) }
        survivors = Survivors()
    }

    /// - Returns: what its deletion costs beyond a plain one.
    private mutating func visitVersion(
        _ cursor: some KeyValueCursor, _ reader: MetadataReader<some KeyValueReader>, _ rules: LifecycleConfiguration,
        _ passed: UInt64, _ found: inout [Finding]
    ) throws(MetadataReadError) -> Int {
        guard let position = unsafe KeySchema.versionPosition(in: next.span.bytes) else {
            throw .failed(.corruption, "a version's key is malformed")
        }
        let record = try cursor.decodeValue(VersionRecord.decode)
        let (key, storeKey, modified, tags) = (place.key, next, record.ageStartMilliseconds, record.attributes.tags)
        func finding(_ kind: ExpireObjects.Item.Kind, by deadline: LifecycleConfiguration.Deadline?) -> Finding? {
            guard let deadline, deadline.milliseconds <= passed else { return nil }
            let hash = cursor.withValue { RecordHash.contribution(KeySchema.objects, storeKey, $0) }
            return Finding(
                item: ExpireObjects.Item(kind: kind, key: ObjectKey(validated: key), position: position, record: hash),
                ruleID: deadline.rule.id, versionID: record.flags.versionID(at: position), size: record.size)
        }
        func ownCost() throws(MetadataReadError) -> Int {
            var byteCount: Int = cursor.withValue { $0.byteCount }
            if record.flags.contains(.isExternal), record.hasSeparateBytes {
                let size: Int? = try reader.record(storeKey, in: KeySchema.inline) { $0.byteCount }
                byteCount += size ?? 0
            }
            return Int(record.etag.partCount) + byteCount / Self.costByteCount
        }

        // Its lease decides how long it lives. It may be the entry of a lock that has been held for months.
        let isLeased = survivors.oldest == nil && record.lease != 0
        let foundCount = found.count
        if let successor = survivors.oldest {
            // A slow clock can date the successor before the version that it replaced.
            let replaced = max(successor.written, record.writtenMilliseconds)
            let deadline = rules.noncurrentExpiration(
                key: key, size: record.size, tags: tags, replaced: replaced, newerCount: survivors.count - 1, day: day)
            if var finding = finding(.noncurrent, by: deadline) {
                if record.protection?.lock.preventsDeletion(LockRelease(passedMilliseconds: passed)) != true {
                    finding.item.successor = successor.position
                    finding.item.newerCount = UInt8(clamping: deadline?.rule.newerNoncurrentVersions ?? 0)
                    found.append(finding)
                    return try ownCost() + Int(finding.item.newerCount) / 8 + successor.cost
                }
                lockedCount += 1
            }
        } else if record.flags.contains(.isDeleteMarker) {
            survivors.marker = finding(.deleteMarker, by: rules.markerExpiration(key: key, modified: modified, day: day))
        } else if !isLeased,
            let finding = finding(
                .current, by: rules.expiration(key: key, size: record.size, tags: tags, modified: modified, day: day))
        {
            found.append(finding)
        }
        let successor = survivors.oldest
        if found.count == foundCount, !isLeased, record.flags.isDisjoint(with: [.isDeleteMarker, .isExternal]),
            let (action, deadline) = rules.transition(
                key: key, size: record.size, attributes: record.attributes, since: max(successor?.written ?? 0, modified),
                newerCount: successor == nil ? nil : survivors.count - 1, passed: passed, day: day)
        {
            if let store = stores[action.storageClass], var finding = finding(.transition, by: deadline) {
                (finding.item.storageClass, finding.item.store) = (action.storageClass, store)
                finding.item.successor = successor?.position
                finding.item.newerCount = UInt8(clamping: action.newerVersionCount ?? 0)
                found.append(finding)
            } else {
                strandedClasses.insert(action.storageClass)
            }
        }
        survivors.count += 1
        let segmentCount = record.flags.contains(.isExternal) ? 0 : Int(record.size / OutsideSegments.contentByteCount)
        survivors.oldest = (position, record.writtenMilliseconds, max(Int(record.etag.partCount), segmentCount))
        return found.count == foundCount ? 0 : try ownCost()
    }

    private func visitUpload(
        _ cursor: some KeyValueCursor, _ reader: MetadataReader<some KeyValueReader>, _ rules: LifecycleConfiguration,
        _ passed: UInt64, _ found: inout [Finding]
    ) throws(MetadataReadError) -> Int {
        guard let upload = unsafe KeySchema.uploadID(in: next.span.bytes) else {
            throw .failed(.corruption, "an upload's key is malformed")
        }
        let initiated = try cursor.decodeValue(UploadRecord.decode).initiatedMilliseconds
        guard let deadline = rules.uploadExpiration(key: place.key, initiated: initiated, day: day),
            deadline.milliseconds <= passed
        else { return 0 }
        let hash = cursor.withValue { RecordHash.contribution(KeySchema.uploads, next, $0) }
        let item = ExpireObjects.Item(
            kind: .upload, key: ObjectKey(validated: place.key), position: upload.position, record: hash)
        var (size, partCount) = (UInt64(0), 0)
        var parts = try reader.cursor(in: KeySchema.parts, from: KeySchema.part(upload, 0), to: KeySchema.part(upload, .max))
        while parts.isValid {
            size &+= try parts.decodeValue(PartRecord.decode).size
            partCount += 1
            try parts.step()
        }
        found.append(Finding(item: item, ruleID: deadline.rule.id, size: size))
        return partCount
    }
}
