import KeyValueStore

extension MetadataReader {
    /// Nil until the first write at cluster version 11.
    package func coordination() throws(MetadataReadError) -> CoordinationState? {
        try record(KeySchema.coordination, in: KeySchema.system, CoordinationState.decode)
    }

    // MARK: Leases

    package func leaseClock() throws(MetadataReadError) -> LeaseClock {
        try record(KeySchema.leaseClock, in: KeySchema.system, LeaseClock.decode) ?? LeaseClock()
    }

    @specialized(where Reader == RocksDBSnapshot)
    package func lease(_ id: UInt64) throws(MetadataReadError) -> LeaseRecord? {
        try record(KeySchema.lease(id), in: KeySchema.system, LeaseRecord.decode)
    }

    /// Of all accounts, oldest first.
    @specialized(where Reader == RocksDBSnapshot)
    package func leases(after id: UInt64, countMax: Int) throws(MetadataReadError) -> [(id: UInt64, record: LeaseRecord)] {
        var found: [(id: UInt64, record: LeaseRecord)] = []
        var cursor = try cursor(
            in: KeySchema.system, from: KeySchema.lease(id) + [0], to: KeySchema.past(KeySchema.leasePrefix))
        while cursor.isValid, found.count < countMax {
            found.append((KeySchema.number(ending: cursor.copiedKey), try cursor.decodeValue(LeaseRecord.decode)))
            try cursor.step()
        }
        return found
    }

    package func objects(ofLease id: UInt64) throws(MetadataReadError) -> [LeasedObject] {
        var found: [LeasedObject] = []
        var cursor = try cursor(in: KeySchema.system, from: KeySchema.leased(id), to: KeySchema.leased(id) + [0xFF])
        while cursor.isValid {
            found.append(try cursor.decodeValue(LeasedObject.decode))
            try cursor.step()
        }
        return found
    }

    // MARK: Released bodies

    /// Those that are not empty, including the queues of deleted buckets.
    package func releaseQueues() throws(MetadataReadError) -> [ReleaseQueue] {
        try records(behind: KeySchema.releaseQueuePrefix).map { $0.record }
    }

    /// Oldest first, and about a megabyte at most. There are none until the census is complete, because a version that it has
    /// not reached may still refer to them.
    @specialized(where Reader == RocksDBSnapshot)
    package func releasedBodies(
        of bucket: String, account: String, after id: UInt64, countMax: Int
    ) throws(MetadataReadError) -> (bodies: [ReleasedBody], queueLength: UInt64) {
        let key = KeySchema.releaseQueue(of: bucket, account)
        guard let queue = try record(key, in: KeySchema.system, ReleaseQueue.decode) else { return ([], 0) }
        guard try coordination()?.censusKey.isEmpty == true, id < .max else { return ([], queue.count) }
        var (bodies, byteCount): ([ReleasedBody], Int) = ([], 0)
        var cursor = try cursor(
            in: KeySchema.system, from: KeySchema.released(max(id + 1, queue.firstID), in: key),
            to: KeySchema.released(.max, in: key))
        while cursor.isValid, bodies.count < min(countMax, Self.pageCountMax), byteCount < 1 << 20 {
            bodies.append(try cursor.decodeValue(ReleasedBody.decode))
            byteCount += cursor.withValue { $0.byteCount }
            try cursor.step()
        }
        return (bodies, queue.count)
    }

    // MARK: Requests

    package func request(_ token: IdempotencyToken) throws(MetadataReadError) -> RequestRecord? {
        try record(KeySchema.request(token), in: KeySchema.system, RequestRecord.decode)
    }

    /// For the calls of a session. It is valid for at least `RequestRecord.sessionRetentionMilliseconds`.
    package func sessionTicket() throws(MetadataReadError) -> UInt64 {
        try coordination()?.lastRevision ?? CoordinationState.revisionFloor
    }

    package func requestUse(of account: String) throws(MetadataReadError) -> RequestUse {
        try record(KeySchema.requestUse(of: account), in: KeySchema.system, RequestUse.decode) ?? RequestUse()
    }

    /// Looks at up to 1,000 records from a key on, or about 512 KiB of them, since applying `ForgetRequests` reads them again.
    /// - Returns: those that have expired, and the key to go on with, if any.
    @specialized(where Reader == RocksDBSnapshot)
    package func expiredRequests(
        from key: [UInt8], at milliseconds: UInt64
    ) throws(MetadataReadError) -> (requests: [RequestAttempt], next: [UInt8]?) {
        var found: [RequestAttempt] = []
        var cursor = try cursor(in: KeySchema.system, from: key, to: KeySchema.past(KeySchema.requestPrefix))
        var byteCount = 0
        for _ in 0..<Self.pageCountMax where cursor.isValid && byteCount < 512 << 10 {
            byteCount += cursor.withValue { $0.byteCount }
            let record = try cursor.decodeValue(RequestRecord.decodeHead)
            if record.expiresMilliseconds <= milliseconds {
                let key = cursor.copiedKey
                let token = IdempotencyToken(
                    high: KeySchema.number(ending: key.dropLast(8)), low: KeySchema.number(ending: key),
                    parameters: record.parameters)
                found.append(RequestAttempt(token, number: record.attempt))
            }
            try cursor.step()
        }
        return (found, cursor.isValid ? cursor.copiedKey : nil)
    }
}
