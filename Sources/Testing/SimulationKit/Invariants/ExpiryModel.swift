import MetadataState

/// What a bucket's lifecycle rules allow at one time. It reads the fields of the rules, and calls none of the code that evaluates them.
struct ExpiryModel {
    typealias Version = ControlledState.Version

    let bucket: ControlledState.Bucket
    let time: UInt64
    let dayMilliseconds: UInt64
    /// See `ControlsOracle.entryTimes`.
    let entryTimes: [UInt64: UInt64]

    /// Of the newest version. If that is a delete marker, it must also be the only one.
    func hasExpired(current version: Version, of key: String) -> Bool {
        rules(key, version.record).contains { rule in
            if version.isMarker, rule.expiredMarkers == .remove { return true }
            if let date = rule.expirationDateMilliseconds { return date <= time }
            return have(rule.expirationDays, passedSince: version.record.ageStartMilliseconds)
        }
    }

    func hasExpired(noncurrent version: Version, of key: String, replacedBy successor: Version, newerCount: Int) -> Bool {
        rules(key, version.record).contains { rule in
            let replaced = max(successor.record.modifiedMilliseconds, entryTimes[successor.position.index] ?? 0)
            // A wrong clock can date a version after its successor, and the later time counts.
            let isOld = have(rule.noncurrentDays, passedSince: max(replaced, version.record.writtenMilliseconds))
            guard let kept = rule.newerNoncurrentVersions else { return isOld }
            return newerCount >= kept && (isOld || rule.noncurrentDays == nil)
        }
    }

    func hasExpired(_ upload: ControlledState.Upload) -> Bool {
        rules(upload.key, nil).contains { have($0.abortUploadDays, passedSince: upload.initiated) }
    }

    /// Something that has expired, is not locked, and is still there.
    var leftover: String? {
        for key in ControlledState.keys {
            let versions = bucket[key]
            guard let newest = versions.first else { continue }
            if !newest.isMarker || versions.count == 1, hasExpired(current: newest, of: key) { return "\(bucket.name)/\(key)" }
            for (place, version) in versions.dropFirst().enumerated()
            where version.lock.legalHold != .on && version.lock.retention?.untilMilliseconds ?? 0 <= time {
                if hasExpired(noncurrent: version, of: key, replacedBy: versions[place], newerCount: place) {
                    return "version \(version.position.index) of \(bucket.name)/\(key)"
                }
            }
        }
        return bucket.uploads.first { hasExpired($0) }.map { "an upload to \(bucket.name)/\($0.key)" }
    }

    /// Only whole days count, from midnight to midnight.
    private func have(_ days: UInt64?, passedSince start: UInt64) -> Bool {
        guard let days else { return false }
        return time / dayMilliseconds > start / dayMilliseconds + days
    }

    private func rules(_ key: String, _ record: VersionRecord?) -> [LifecycleRule] {
        let (size, tags) = (record?.size ?? 0, record?.attributes.tags ?? [])
        return bucket.rules.filter { rule in
            if let bound = rule.filter.sizeGreaterThan, size <= bound { return false }
            if let bound = rule.filter.sizeLessThan, size >= bound { return false }
            return rule.isEnabled && key.utf8.starts(with: rule.filter.prefix) && Set(rule.filter.tags).isSubset(of: tags)
        }
    }
}
