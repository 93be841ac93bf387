import KeyValueStore
import NIOCore

/// Compares stored counts with what they count, in constant memory: each thing adds a hash of its counter's key, and each counter
/// subtracts that hash as often as it says.
struct CountLedger {
    enum Subject: String, CaseIterable {
        case leases = "the counts of leases do not match the leases"
        case attachments = "the leases do not match the objects that are attached to them"
        case references = "the counts of external bodies do not match the versions and parts"
        case queues = "the queues do not match the released bodies"
        case requests = "the accounts' totals do not match the request records"
        case buckets = "the accounts' totals do not match their buckets"
        case nullVersions = "the null index does not match the versions"
        case liveCopies = "the live copies do not match the references to them"
        case copyQueues = "the queues of reserved and released copies do not match the copies"
        case partLists = "the counts of part lists do not match the versions that link to them"
        case returns = "the move queue does not match the bodies that are halfway back"
    }

    private var sums: [Subject: UInt64] = [:]

    var unbalanced: [Subject] { Subject.allCases.filter { sums[$0, default: 0] != 0 } }

    mutating func found(_ subject: Subject, _ key: [UInt8], count: UInt64 = 1) {
        sums[subject, default: 0] &+= Self.hash(key) &* count
    }

    mutating func stated(_ subject: Subject, _ key: [UInt8], count: UInt64 = 1) {
        sums[subject, default: 0] &-= Self.hash(key) &* count
    }

    mutating func add(_ other: CountLedger) { sums.merge(other.sums, uniquingKeysWith: &+) }

    /// Odd, so that no wrong count cancels out on its own.
    private static func hash(_ key: [UInt8]) -> UInt64 { RecordHash.contribution(KeySchema.system, key, key).low | 1 }
}

/// The records of docs/formats/coordination.md.
extension StateChecker {
    /// - Returns: false if the key in `system` is not one of them.
    mutating func checkCoordination(_ key: [UInt8]) throws(MetadataStoreFailure) -> Bool {
        if key == KeySchema.coordination {
            ledger.stated(.leases, key, count: coordination?.leaseCount ?? 0)
        } else if key == KeySchema.leaseClock {
            if let clock: LeaseClock = try systemRecord(key) { checkClock(clock) }
        } else if key.starts(with: KeySchema.leasePrefix) {
            if let lease: LeaseRecord = try systemRecord(key) { checkLease(key, lease) }
        } else if key.starts(with: KeySchema.leaseCountPrefix) {
            if let count: UInt64 = try systemRecord(key) { ledger.stated(.leases, key, count: count) }
        } else if key.starts(with: KeySchema.leasedPrefix) {
            if let object: LeasedObject = try systemRecord(key) { ledger.stated(.attachments, key + object.encode()) }
        } else if key.starts(with: KeySchema.externalPrefix) {
            if let reference: ExternalReference = try systemRecord(key) { checkExternal(key, reference) }
        } else if key.starts(with: KeySchema.releaseQueuePrefix) {
            if let queue: ReleaseQueue = try systemRecord(key) { ledger.stated(.queues, key, count: queue.count) }
        } else if key.starts(with: KeySchema.releasedPrefix) {
            if let body: ReleasedBody = try systemRecord(key) { try checkReleased(key, body) }
        } else if key.starts(with: KeySchema.requestPrefix) {
            if let record: RequestRecord = try systemRecord(key) {
                expectGivenOut(record.ticket, key, in: KeySchema.system)
                let use = record.use
                for key in record.useKeys {
                    ledger.found(.requests, key + [0], count: use.recent)
                    ledger.found(.requests, key + [1], count: use.lasting)
                }
            }
        } else if key.starts(with: KeySchema.requestUsePrefix) {
            if let use: RequestUse = try systemRecord(key) {
                ledger.stated(.requests, key + [0], count: use.recent)
                ledger.stated(.requests, key + [1], count: use.lasting)
            }
        } else if key == KeySchema.sessionHorizon {
            if let horizon: UInt64 = try systemRecord(key) { expectGivenOut(horizon, key, in: KeySchema.system) }
        } else if key.starts(with: KeySchema.sessionPagePrefix) {
            try checkSessionPage(key)
        } else {
            return false
        }
        return true
    }

    mutating func checkCoordination(ofVersion key: [UInt8], _ record: VersionRecord, isNewest: Bool)
        throws(MetadataStoreFailure)
    {
        expectGivenOut(record.revision, key, in: KeySchema.objects)
        let (isLeased, isExternal) = (isNewest && record.lease != 0, record.flags.contains(.isExternal))
        // Other checks report a malformed key, and a bucket or bytes that are missing.
        guard isLeased || isExternal, let id = unsafe KeySchema.bucketID(in: key.span.bytes), let bucket = buckets[id],
            let objectKey = unsafe KeySchema.objectKey(in: key.span.bytes)
        else { return }
        if isLeased {
            let entry = LeasedObject(bucket: bucket.name, key: objectKey)
            ledger.found(.attachments, KeySchema.leased(record.lease, id, objectKey) + entry.encode())
            ledger.found(.attachments, KeySchema.lease(record.lease))
        }
        guard isExternal else { return }
        let hasParts = record.flags.contains(.hasManifest)
        var descriptions: [[UInt8]]? = record.embedded.map { [Array(buffer: $0)] }
        if record.hasSeparateBytes {
            descriptions = try read(key, in: KeySchema.inline) { bytes throws(RecordDamage) in
                hasParts ? try ExternalParts.descriptions(in: bytes) : [bytes.copy(0..<bytes.byteCount)]
            }
        }
        guard let descriptions else { return }
        if hasParts, descriptions.count != Int(record.etag.partCount) {
            report.add("objects \(Self.hex(key)): its descriptions do not match its parts")
        }
        guard coordination?.hasCounted(key) == true else { return }
        for description in descriptions { ledger.found(.references, KeySchema.external(description, of: bucket.owner)) }
    }

    mutating func countExternalPart(_ inlineKey: [UInt8], of owner: String?) throws(MetadataStoreFailure) {
        guard let owner,
            let description = try read(inlineKey, in: KeySchema.inline, { $0.copy(0..<$0.byteCount) })
        else { return }
        ledger.found(.references, KeySchema.external(description, of: owner))
    }

    private mutating func checkSessionPage(_ key: [UInt8]) throws(MetadataStoreFailure) {
        guard let page = try read(key, in: KeySchema.system, SessionPage.decode) else { return }
        if key != KeySchema.sessionPage(page.number) { report.add("system \(Self.hex(key)): the page has another's key") }
        guard key == KeySchema.sessionPage(0) else { return }
        var pages: [SessionPage] = []
        for place in 0..<UInt64(RecentCalls.pageCountMax) {
            if let page = try read(KeySchema.sessionPage(place), in: KeySchema.system, SessionPage.decode) {
                pages.append(page)
            }
        }
        guard let calls = try? RecentCalls(pages) else { return report.add("system: a page of the sessions is missing") }
        for key in calls.slots.map(KeySchema.request(slot:)) where try read(key, in: KeySchema.system, { _ in true }) != nil {
            report.add("system \(Self.hex(key)): the slot's last call is also in a page")
        }
    }

    private mutating func checkClock(_ clock: LeaseClock) {
        expectGivenOut(clock.epoch, KeySchema.leaseClock, in: KeySchema.system)
        if clock.starts != clock.starts.sorted() || clock.start > clock.milliseconds {
            report.add("system: the lease clock has gone back")
        }
    }

    private mutating func checkLease(_ key: [UInt8], _ lease: LeaseRecord) {
        expectGivenOut(KeySchema.number(ending: key), key, in: KeySchema.system)
        ledger.found(.leases, KeySchema.coordination)
        for countKey in lease.countKeys { ledger.found(.leases, countKey) }
        ledger.stated(.attachments, key, count: lease.objectCount)
        if !LeaseLimits.ttlMilliseconds.contains(lease.ttlMilliseconds) || lease.objectCount > LeaseLimits.objectCountMax {
            report.add("system \(Self.hex(key)): the lease exceeds a limit")
        }
    }

    private mutating func checkExternal(_ key: [UInt8], _ reference: ExternalReference) {
        ledger.stated(.references, key, count: reference.count)
        if reference.count == 0 {
            ledger.stated(.queues, key + reference.releasedKey)
        } else if !reference.releasedKey.isEmpty {
            report.add("system \(Self.hex(key)): the external body was released, but is still in use")
        }
    }

    private mutating func checkReleased(_ key: [UInt8], _ body: ReleasedBody) throws(MetadataStoreFailure) {
        expectGivenOut(body.id, key, in: KeySchema.system)
        let queueKey = KeySchema.releaseQueue(holding: key)
        guard let queue: ReleaseQueue = try systemRecord(queueKey), queue.firstID <= body.id,
            key == KeySchema.released(body.id, in: KeySchema.releaseQueue(of: queue.bucket, queue.account))
        else { return report.add("system \(Self.hex(key)): no queue lists the released body") }
        ledger.found(.queues, queueKey)
        ledger.found(.queues, KeySchema.external(body.description, of: queue.account) + key)
    }

    private mutating func expectGivenOut(_ revision: UInt64, _ key: [UInt8], in family: ColumnFamily) {
        if revision > coordination?.lastRevision ?? 0 {
            report.add("\(family.name) \(Self.hex(key)): its revision or id has not been given out yet")
        }
    }

    private mutating func systemRecord<Record: FieldRecord>(_ key: [UInt8]) throws(MetadataStoreFailure) -> Record? {
        try read(key, in: KeySchema.system, Record.decode)
    }
}
