import BodyIdentity
import KeyValueStore

/// Where a bucket's new bodies go, and the job that queues its existing ones.
extension MetadataStateMachine {
    /// A page of a job ends once it has seen this many records and bodies, so that other writes do not wait long.
    package static let jobPageCountMax = 1000

    mutating func placeBucket(
        _ name: String, in place: BodyPlace?, move: Bool, from source: BodyPlace?,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        let bucket = try bucket(BucketReference(name: name, requiredOwner: nil), writer)
        try requireRegistered(place)
        var placement = BucketPlacement(bucket: name, place: place)
        // Without a store, all bodies are local already.
        if move, let outside { placement.job = MoveJob(target: place ?? outside.defaultPlace, source: source) }
        try setPlacement(placement, of: bucket.id, &writer)
    }

    mutating func setPlacement(
        _ placement: BucketPlacement?, of bucket: BucketID, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        let kept: BucketPlacement? = placement?.place == nil && placement?.job == nil ? nil : placement
        _ = try setCounted(kept, for: KeySchema.placement(of: bucket), &writer)
    }

    /// - Returns: whether more pages follow.
    mutating func advanceJob(
        of name: String, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> Bool {
        guard let bucket = try loadBucket(name, writer)?.record.id,
            var placement: BucketPlacement = try writer.record(KeySchema.placement(of: bucket)), var job = placement.job
        else { return false }
        let (bodies, next) = try page(of: job, in: bucket, writer)
        for id in bodies {
            if let length = try enqueue(id, for: job, &writer, &effects) { job.queued.add(length) }
        }
        let isFinished = next == nil && job.hasPassedUploads
        job.cursor = next ?? []
        if next == nil { job.hasPassedUploads = true }
        placement.job = isFinished ? nil : job
        try setPlacement(placement, of: bucket, &writer)
        return !isFinished
    }

    /// A rename could carry a version from ahead of the job's cursor to behind it.
    mutating func includeInJob(
        _ version: StoredVersion, of bucket: BucketID, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        guard outside?.jobCount ?? 0 > 0, let placement: BucketPlacement = try writer.record(KeySchema.placement(of: bucket)),
            let job = placement.job
        else { return }
        for id in try storedBodies(ofVersion: version.key, version.head.flags, version.bodyID, writer) {
            _ = try enqueue(id, for: job, &writer, &effects)
        }
    }

    private mutating func enqueue(
        _ id: BodyID, for job: MoveJob, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> UInt64? {
        if let source = job.source, try requireReference(id, writer).record.copy?.store != source.store,
            try queuedMove(of: id, writer)?.target != source
        {
            return nil
        }
        return try enqueue(id, to: job.target, &writer, &effects)
    }

    private func page(
        of job: MoveJob, in bucket: BucketID, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> (bodies: [BodyID], next: [UInt8]?) {
        let start = job.cursor.isEmpty ? KeySchema.lowerBound(bucket, prefix: []) : job.cursor
        let end = KeySchema.upperBound(bucket, prefix: [])
        var bodies: [BodyID] = []
        var next: [UInt8]?
        var recordCount = 0
        func hasRoom(for key: [UInt8]) -> Bool {
            if recordCount + bodies.count >= Self.jobPageCountMax { next = key }
            recordCount += 1
            return next == nil
        }
        if job.hasPassedUploads {
            try writer.scan(KeySchema.objects, from: start, to: end, VersionRecord.decode) { (key, stored) throws(ApplyStop) in
                guard hasRoom(for: key) else { return false }
                bodies += try storedBodies(ofVersion: key, stored.record.flags, stored.record.bodyID, writer)
                return true
            }
        } else {
            try writer.scan(KeySchema.uploads, from: start, to: end, UploadRecord.decode) { (key, _) throws(ApplyStop) in
                guard hasRoom(for: key) else { return false }
                guard let upload = unsafe KeySchema.uploadID(in: key.span.bytes) else {
                    throw .damaged("UploadRecord", "its key is malformed")
                }
                let parts = try loadParts(of: upload, writer)
                recordCount += parts.count
                bodies += parts.compactMap { $0.record.storedBodyID }
                return true
            }
        }
        return (bodies, next)
    }
}
