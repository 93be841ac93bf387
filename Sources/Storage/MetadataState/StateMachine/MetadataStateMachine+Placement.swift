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

    /// Returns nil if the bucket follows the default.
    mutating func ownPlace(of name: String, _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop)
        -> BodyPlace?
    {
        let id = try bucket(BucketReference(name: name, requiredOwner: nil), writer).id
        let placement: BucketPlacement? = try writer.record(KeySchema.placement(of: id))
        return placement?.place
    }

    mutating func setPlacement(
        _ placement: BucketPlacement?, of bucket: BucketID, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        let kept: BucketPlacement? = placement?.place == nil && placement?.job == nil ? nil : placement
        _ = try setCounted(kept, for: KeySchema.placement(of: bucket), &writer)
    }

    /// - Returns: whether more pages follow.
    mutating func advanceJob(
        of name: String, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> Bool {
        guard let bucket = try loadBucket(name, writer)?.record.id,
            var placement: BucketPlacement = try writer.record(KeySchema.placement(of: bucket)), var job = placement.job
        else { return false }
        let (bodies, next, partNumber, earlier) = try page(of: job, in: bucket, writer)
        if bodies.isEmpty, let earlier { _ = try tidyParts(.run([earlier]), context, &writer, &effects) }
        for (id, user) in bodies {
            if let length = try enqueue(id, of: user, for: job, &writer, &effects) { job.queued.add(length) }
        }
        let isFinished = next == nil && job.hasPassedUploads
        (job.cursor, job.partNumber) = (next ?? [], partNumber)
        if next == nil { job.hasPassedUploads = true }
        placement.job = isFinished ? nil : job
        try setPlacement(placement, of: bucket, &writer)
        return !isFinished
    }

    /// A rename could carry a version from ahead of the job's cursor to behind it.
    mutating func includeInJob(
        _ version: StoredVersion, of bucket: BucketView, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        guard outside?.jobCount ?? 0 > 0,
            let placement: BucketPlacement = try writer.record(KeySchema.placement(of: bucket.id)),
            let job = placement.job
        else { return }
        try enqueueBodies(of: version, in: bucket, for: job, as: .joinJob, context, &writer, &effects)
    }

    /// Queues a body for one of its users. - Returns: the body's length, or nil if it need not move.
    mutating func enqueue(
        _ id: BodyID, of user: BodyUser, for job: MoveJob, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> UInt64? {
        let reference = try requireReference(id, writer).record
        if let source = job.source, reference.copy?.store != source.store,
            try queuedMove(of: id, for: user, writer)?.target != source, try queuedMove(of: id, writer)?.target != source
        {
            return nil
        }
        guard reference.isCopied else {
            if hasMoves { try setMove(nil, of: id, for: user, &writer) }
            return try enqueue(id, to: job.target, &writer, &effects)
        }
        // Only a restore queues such a body for all of its users.
        let bound: BodyPlace? = try queuedMove(of: id, writer)?.target
        let isThere = bound.map { $0 == job.target } ?? (reference.copy?.store == job.target.store)
        let move: BodyMove? =
            isThere ? nil : BodyMove(body: StoredBody(id: id, length: reference.length), target: job.target, user: user)
        try setMove(move, of: id, for: user, &writer)
        return move?.body.length
    }

    /// A task that would undo the job's work on a list if it ran afterwards.
    private func rival(
        of job: MoveJob, for list: UploadID, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> PartTask.ID? {
        for kind in [PartTask.Kind.transition, .joinJob] {
            guard let task: PartTask = try writer.record(KeySchema.partTask(PartTask.ID(kind, list))) else { continue }
            if task.move?.target != job.target { return task.id }
        }
        return nil
    }

    /// - Returns: in `earlier`, a task that must end before the job goes on.
    private func page(
        of job: MoveJob, in bucket: BucketID, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> (bodies: [(BodyID, BodyUser)], next: [UInt8]?, partNumber: UInt16, earlier: PartTask.ID?) {
        let start = job.cursor.isEmpty ? KeySchema.lowerBound(bucket, prefix: []) : job.cursor
        let end = KeySchema.upperBound(bucket, prefix: [])
        var bodies: [(BodyID, BodyUser)] = []
        var next: [UInt8]?
        var recordCount = 0
        func hasRoom(for key: [UInt8]) -> Bool {
            if recordCount + bodies.count >= Self.jobPageCountMax { next = key }
            recordCount += 1
            return next == nil
        }
        var partNumber: UInt16 = 0
        func add(_ parts: [ManifestRecord.Part], _ upload: UploadID, of key: [UInt8]) -> Bool {
            let first = key == job.cursor ? job.partNumber : 0
            for part in parts where part.number >= first {
                if rules.boundsWork, bodies.count >= Self.jobPageCountMax {
                    (next, partNumber) = (key, part.number)
                    return false
                }
                if let id = part.record.storedBodyID { bodies.append((id, .part(upload, number: part.number))) }
            }
            return true
        }
        var earlier: PartTask.ID?
        if job.hasPassedUploads {
            try writer.scan(KeySchema.objects, from: start, to: end, VersionRecord.decode) { (key, stored) throws(ApplyStop) in
                guard hasRoom(for: key) else { return false }
                if let id = stored.record.bodyID { bodies.append((id, .version(key: key))) }
                guard stored.record.flags.hasStoredParts else { return true }
                switch try storedManifest(at: key, writer).record {
                case .whole(let manifest): return add(manifest.parts, manifest.upload, of: key)
                case .link(let link):
                    earlier = try rival(of: job, for: link.list, writer)
                    if earlier == nil { return add(try loadList(link.list, writer).record.parts, link.list, of: key) }
                    next = key
                    return false
                }
            }
        } else {
            try writer.scan(KeySchema.uploads, from: start, to: end, UploadRecord.decode) { (key, _) throws(ApplyStop) in
                guard hasRoom(for: key) else { return false }
                guard let upload = unsafe KeySchema.uploadID(in: key.span.bytes) else {
                    throw .damaged("UploadRecord", "its key is malformed")
                }
                let parts = try loadParts(of: upload, writer)
                recordCount += parts.count
                return add(parts.map { ManifestRecord.Part(number: $0.number, record: $0.record) }, upload, of: key)
            }
        }
        return (bodies, next, partNumber, earlier)
    }
}
