import KeyValueStore
import NIOCore

/// Counts the versions and parts of an account that have each description. When the last one goes, the description enters the
/// queue of that bucket. If it is used again before it is acknowledged, it leaves the queue.
extension MetadataStateMachine {
    /// One step of the census takes a few milliseconds.
    private static let censusStep = (versionCount: 1000, byteCount: 1 << 20)

    /// Whether the remaining expired leases are left for another entry.
    var hasReleasedEnough: Bool { rules.boundsWork && releasedByteCount >= OperationCost.pieceByteCount }

    /// The descriptions of an external version, with the sizes of the bodies. None if a list has the references instead.
    private func bodies(
        of key: [UInt8], _ flags: VersionFlags, size: UInt64, embedded: [UInt8]?,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> [(description: [UInt8], size: UInt64)] {
        if let embedded { return [(embedded, size)] }
        guard let bytes = try writer.readInline(key) else {
            if flags.contains(.hasManifest), try storedManifest(at: key, writer).record.list != nil { return [] }
            throw .damaged("VersionRecord", "its bytes are missing")
        }
        guard flags.contains(.hasManifest) else { return [(bytes, size)] }
        guard let parts = try writer.read(key, in: KeySchema.manifests, ManifestRecord.decode)?.record.parts,
            let descriptions = try? unsafe ExternalParts.descriptions(in: bytes.span.bytes), descriptions.count == parts.count
        else { throw .damaged("ManifestRecord", "it does not match the descriptions of the parts") }
        return zip(descriptions, parts).map { ($0, $1.record.size) }
    }

    /// After an external version and its content were written.
    mutating func referToBodies(
        of key: [UInt8], _ record: borrowing VersionRecord, account: String,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        guard handedOverKey == nil, coordination?.hasCounted(key) == true else { return }
        let embedded = record.embedded.map { Array(buffer: $0) }
        for body in try bodies(of: key, record.flags, size: 0, embedded: embedded, writer) {
            try refer(to: body.description, account: account, &writer)
        }
    }

    /// Before the content of a version is removed or overwritten.
    mutating func releaseBodies(
        of version: StoredVersion, _ state: KeyState, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        guard version.head.flags.contains(.isExternal), let isCounted = coordination?.hasCounted(version.key) else { return }
        if version.key == handedOverKey { return }
        let head = version.head
        for body in try bodies(of: version.key, head.flags, size: head.size, embedded: version.embeddedDescription, writer) {
            try release(body, of: state.objectKey, in: state.bucket, isCounted: isCounted, context, &writer)
        }
    }

    mutating func refer(
        to description: [UInt8], account: String, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    )
        throws(ApplyStop)
    {
        var releasedKey: [UInt8] = []
        try writer.update(KeySchema.external(description, of: account)) { (reference: inout ExternalReference?) in
            releasedKey = reference?.releasedKey ?? []
            reference = ExternalReference(count: (reference?.count ?? 0) + 1)
        }
        if releasedKey.isEmpty { return }
        try writer.update(releasedKey) { $0 = ReleasedBody?.none }
        try shorten(KeySchema.releaseQueue(holding: releasedKey), by: 1, &writer)
    }

    mutating func release(
        _ body: (description: [UInt8], size: UInt64), of key: [UInt8], in bucket: BucketView, isCounted: Bool = true,
        _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        let referenceKey = KeySchema.external(body.description, of: bucket.owner)
        let stored = try writer.read(referenceKey, in: KeySchema.system, ExternalReference.decode)
        var reference = stored?.record ?? ExternalReference()
        releasedByteCount &+= body.description.count
        if isCounted {
            guard reference.count > 0 else { throw .damaged("ExternalReference", "an external body has none") }
            reference.count -= 1
        }
        if reference.count == 0, reference.releasedKey.isEmpty {
            let (id, queueKey) = (nextRevision(context), keyOfQueue(of: bucket))
            let entry = ReleasedBody(
                id: id, milliseconds: context.timestamp, key: key, size: body.size, description: body.description)
            reference.releasedKey = KeySchema.released(id, in: queueKey)
            writer.put(entry.encode(), for: reference.releasedKey, in: KeySchema.system, replacing: nil)
            if try releaseQueues.read(queueKey, writer) == nil {
                releaseQueues.flush(&writer)
                let queue = ReleaseQueue(account: bucket.owner, bucket: bucket.name, count: 1, firstID: id)
                writer.put(queue.encode(), for: queueKey, in: KeySchema.system, replacing: nil)
            } else {
                try releaseQueues.update(queueKey, &writer) { $0?.count += 1 }
            }
        }
        writer.put(reference.encode(), for: referenceKey, in: KeySchema.system, replacing: stored?.contribution)
    }

    private mutating func keyOfQueue(of bucket: BucketView) -> [UInt8] {
        if let last = lastReleaseQueue, last.bucket === bucket { return last.key }
        let key = KeySchema.releaseQueue(of: bucket.name, bucket.owner)
        lastReleaseQueue = (bucket, key)
        return key
    }

    mutating func acknowledgeReleased(
        _ request: AcknowledgeReleased, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let account = request.account.isEmpty ? try bucket(request.bucket, writer).owner : request.account
        guard request.ids.count <= MetadataOperation.batchCountMax else {
            throw .refused(.invalidArgument, "at most 1,000 released bodies can be acknowledged at once")
        }
        let queueKey = KeySchema.releaseQueue(of: request.bucket.name, account)
        var count: UInt64 = 0
        for id in request.ids {
            let key = KeySchema.released(id, in: queueKey)
            guard let entry = try writer.read(key, in: KeySchema.system, ReleasedBody.decode) else { continue }
            writer.delete(key, in: KeySchema.system, removing: entry.contribution)
            try writer.update(KeySchema.external(entry.record.description, of: account)) { $0 = ExternalReference?.none }
            count += 1
        }
        try shorten(queueKey, by: count, &writer)
        guard var queue: ReleaseQueue = try writer.record(queueKey) else { return .number(count) }
        let (start, end) = (KeySchema.released(queue.firstID, in: queueKey), KeySchema.released(.max, in: queueKey))
        try writer.scan(KeySchema.system, from: start, to: end, { _ in }) { (key, _) throws(ApplyStop) in
            queue.firstID = KeySchema.number(ending: key)
            return false
        }
        try writer.update(queueKey) { $0 = queue }
        return .number(count)
    }

    private mutating func shorten(
        _ queueKey: [UInt8], by count: UInt64, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    )
        throws(ApplyStop)
    {
        releaseQueues.flush(&writer)
        try writer.update(queueKey) { (queue: inout ReleaseQueue?) in
            queue?.count &-= count
            if queue?.count == 0 { queue = nil }
        }
    }

    /// Earlier releases kept no counts, although a rename or a rewind could make versions share a description.
    mutating func countExternalBodies(_ writer: inout DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop)
        -> MetadataReply
    {
        guard let start = coordination?.censusKey, !start.isEmpty else { return .done }
        var found: [(key: [UInt8], description: [UInt8])] = []
        var (next, versionCount, byteCount): ([UInt8], Int, Int) = ([], 0, 0)
        func decode(_ bytes: RawSpan) throws(RecordDamage) -> (flags: VersionFlags, embedded: [UInt8]?) {
            let head = try VersionRecordHead.decode(bytes)
            return (head.flags, head.embeddedDescription(in: bytes))
        }
        try writer.scan(KeySchema.objects, from: start, to: [0xFF], decode) {
            (key, stored) throws(ApplyStop) in
            guard max(versionCount, found.count) < Self.censusStep.versionCount, byteCount < Self.censusStep.byteCount else {
                next = key
                return false
            }
            versionCount += 1
            guard stored.record.flags.contains(.isExternal) else { return true }
            for body in try bodies(of: key, stored.record.flags, size: 0, embedded: stored.record.embedded, writer) {
                found.append((key, body.description))
                byteCount += body.description.count
            }
            return true
        }
        coordination?.censusKey = next
        if found.isEmpty { return .done }
        var owners: [BucketID?: String] = [:]
        try writer.scan(KeySchema.buckets, from: [], to: [0xFF], BucketRecord.decode) { (_, stored) throws(ApplyStop) in
            owners[stored.record.id] = stored.record.owner.canonicalID
            return true
        }
        for (key, description) in found {
            guard let account = unsafe owners[KeySchema.bucketID(in: key.span.bytes)] else {
                throw .damaged("BucketRecord", "an object belongs to no bucket")
            }
            try refer(to: description, account: account, &writer)
        }
        return .done
    }
}
