import KeyValueStore

extension StateChecker {
    /// Whether the key is that of a record that `checkControls` looks at.
    static func isControl(_ key: [UInt8]) -> Bool {
        key == KeySchema.timeMark || key == KeySchema.metering || key == KeySchema.lifecycleState || key == KeySchema.lastBackup
            || key.starts(with: KeySchema.lifecyclePrefix)
            || key.starts(with: KeySchema.bucketQuotaPrefix) || key.starts(with: KeySchema.accountQuotaPrefix)
    }

    /// The buckets' controls agree with the records that they announce, and quotas with what they count. After `checkParts`.
    mutating func checkControls() throws(MetadataStoreFailure) {
        _ = try read(KeySchema.timeMark, in: KeySchema.system, TimeMark.decode)
        _ = try read(KeySchema.lastBackup, in: KeySchema.system, LastBackup.decode)
        _ = try read(KeySchema.lifecycleState, in: KeySchema.system, LifecycleState.decode)
        var names: [[UInt8]] = []
        try scanKeys(KeySchema.buckets, from: [], to: [0xFF]) { names.append($0) }
        var used: [[UInt8]: BucketCounters] = [:]
        try scanKeys(KeySchema.system, from: KeySchema.accountQuotaPrefix, to: KeySchema.past(KeySchema.accountQuotaPrefix)) {
            used[$0] = BucketCounters()
        }
        var (withQuota, withLifecycle) = (Set<BucketID>(), Set<BucketID>())
        for name in names {
            // `checkBuckets` has reported a damaged record.
            guard let bucket = try? StoredRecords.read(reader, name, in: KeySchema.buckets, BucketRecord.decode) else {
                continue
            }
            let (controls, owner) = (bucket.controls, bucket.owner.canonicalID)
            func problem(_ text: String) { report.add("buckets \(Self.hex(name)): \(text)") }
            if controls.hasLock, bucket.versioning != .enabled { problem("it has object lock without versioning") }
            if !controls.hasAccountQuota, !name.starts(with: BucketControls.notesPrefix.utf8),
                used[KeySchema.quota(ofAccount: owner)] != nil
            {
                problem("it escapes its owner's quota")
            }
            if controls.hasQuota { withQuota.insert(bucket.id) }
            if controls.hasLifecycle {
                withLifecycle.insert(bucket.id)
                let progress = try read(KeySchema.lifecycle(of: bucket.id), in: KeySchema.system, LifecycleProgress.decode)
                if progress?.bucket.utf8.elementsEqual(name) != true { problem("its lifecycle progress is missing") }
            }
            for key in controls.quotaKeys(of: bucket.id, owner: owner) {
                let counters = try read(KeySchema.counters(bucket.id), in: KeySchema.system, BucketCounters.decode)
                for part in [counters, unfinished[bucket.id]] {
                    used[key, default: BucketCounters()].bytes &+= part?.bytes ?? 0
                    used[key, default: BucketCounters()].objects &+= part?.objects ?? 0
                }
            }
        }
        for (key, expected) in used.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            let record = try read(key, in: KeySchema.system, QuotaRecord.decode)
            if record?.byteCount != expected.bytes || record?.objectCount != expected.objects {
                report.add("system \(Self.hex(key)): the quota's usage does not match the objects and uploads")
            }
        }
        try expectBuckets(withQuota, behind: KeySchema.bucketQuotaPrefix, what: "limits")
        try expectBuckets(withLifecycle, behind: KeySchema.lifecyclePrefix, what: "lifecycle totals")
        do throws(MetadataStoreFailure) { try checkAllowances() } catch {
            guard case .damaged(let damage) = error else { throw error }
            report.add("system: the quotas' metadata cannot be weighed: \(damage)")
        }
    }

    private mutating func checkAllowances() throws(MetadataStoreFailure) {
        for var census in try MetadataCensus.all(in: reader, counted: true) {
            while !census.isDone {
                guard pause() else { throw .store(KeyValueStoreError(.closed, "the check was cancelled")) }
                try census.step(reader, countMax: 100)
            }
            if !census.matchesRecord {
                report.add("system \(Self.hex(census.quotaKey)): the quota's count of metadata does not match the records")
            }
        }
    }
}
