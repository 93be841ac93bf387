import KeyValueStore

extension MetadataReader {
    /// - Parameter present: milliseconds UTC.
    /// - Parameter isUpgraded: the cluster is at `ClusterVersion.safeDefaults`, although no operation may have noted that yet.
    /// - Returns: nil for a cluster that does not record gaps.
    func gapsStart(present: UInt64, isUpgraded: Bool) throws(MetadataReadError) -> GapsStart? {
        if let start = try record(KeySchema.gapsStart, in: KeySchema.system, GapsStart.decode) { return start }
        guard isUpgraded else { return nil }
        let applied = try record(KeySchema.applied, in: KeySchema.system, AppliedRecord.decode)
        let coordination = try record(KeySchema.coordination, in: KeySchema.system, CoordinationState.decode)
        return GapsStart(appliedIndex: applied?.index ?? 0, coordination, now: present)
    }

    /// Whether a key that has versions may have had one at that moment that is gone.
    func hasGap(_ key: [UInt8], in bucket: BucketRecord, at moment: Moment) throws(MetadataReadError) -> Bool {
        try record(KeySchema.gaps(bucket.id, key), in: KeySchema.system, PastGaps.decode)?.cover(moment) ?? false
    }

    /// The keys that may have been there at that moment, and have lost all their versions since.
    /// - Returns: those that are known by name, and the first and the last of the others.
    func vanishedKeys(in bucket: BucketRecord, at moment: Moment) throws(MetadataReadError) -> (
        named: [[UInt8]], unnamed: (first: [UInt8], last: [UInt8])?
    ) {
        guard let summary = try record(KeySchema.vanishedKeys(of: bucket.id), in: KeySchema.system, VanishedKeys.decode),
            summary.extent.covers(moment)
        else { return ([], nil) }
        var named: [[UInt8]] = []
        var ring = try cursor(
            in: KeySchema.system, from: KeySchema.vanishedKey(0, of: bucket.id), to: KeySchema.pastVanishedKeys(of: bucket.id))
        while ring.isValid {
            let vanished = try ring.decodeValue(VanishedKey.decode)
            if vanished.gaps.cover(moment) { named.append(vanished.key) }
            try ring.step()
        }
        guard summary.forgottenGaps.cover(moment) else { return (named, nil) }
        return (named, (summary.firstForgottenKey, summary.lastForgottenKey))
    }

    /// Completes a page of the past with the keys that its scan could not meet.
    @inline(never)
    func addVanishedKeys(to page: inout ListObjectsPage, of request: ListObjects, in bucket: BucketRecord, at moment: Moment)
        throws(MetadataReadError)
    {
        let (named, unnamed) = try vanishedKeys(in: bucket, at: moment)
        let range = KeyRange(prefix: request.prefix, delimiter: request.delimiter, marker: request.startAfter)
        let next = page.nextStartAfter
        func item(_ key: [UInt8]) -> [UInt8] { key.starts(with: range.prefix) ? range.commonPrefix(of: key) ?? key : key }
        func isReached(_ key: [UInt8]) -> Bool {
            !key.lexicographicallyPrecedes(range.prefix) && range.marker.lexicographicallyPrecedes(item(key))
        }
        func isBeyond(_ key: [UInt8]) -> Bool {
            if range.prefix.lexicographicallyPrecedes(key), !key.starts(with: range.prefix) { return true }
            if !request.endBefore.isEmpty, !key.lexicographicallyPrecedes(request.endBefore) { return true }
            return next?.lexicographicallyPrecedes(item(key)) ?? false
        }
        if let unnamed { page.mayLackKeys = isReached(unnamed.last) && !isBeyond(unnamed.first) }
        let folders = Set(page.commonPrefixes)
        let missing = named.filter { isReached($0) && !isBeyond($0) && !folders.contains(item($0)) }
        page.unknownKeys = Set(page.unknownKeys + missing.map { ObjectKey(validated: $0) }).sorted()
    }
}
