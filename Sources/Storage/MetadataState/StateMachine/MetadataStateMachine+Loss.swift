package import BodyIdentity
package import KeyValueStore

/// Giving up objects whose bodies are lost. This is for the copy of a state that is being backed up or restored, never for a live one:
/// it is no operation, takes no index, and does not appear in the change feed.
extension MetadataStateMachine {
    /// Tells the delete marker of a lost version from one that a client made, whose tag is zero.
    static var tagOfLoss: EntityTag { EntityTag(high: 0, low: 1) }

    /// Everything that needs one of the bodies, in the order of the store.
    package func objects(
        needing bodies: Set<BodyID>, in transaction: some KeyValueTransaction
    ) throws(MetadataStoreFailure) -> [LostObject] {
        do throws(MetadataReadError) { return try MetadataReader(transaction, tier: .all).objects(needing: bodies) } catch {
            throw .damaged(RecordDamage("store", "\(error)"))
        }
    }

    /// Within a batch. In a bucket with versions a delete marker takes the place and the id of the lost version. If it were simply
    /// removed, readers would get the version before it as if that were the current one.
    package mutating func giveUp(
        _ lost: LostObject, in transaction: some KeyValueTransaction, effects: inout ApplyEffects
    ) throws(MetadataStoreFailure) {
        var writer = DigestingTransaction(transaction, digest: digest)
        do throws(ApplyStop) {
            try startMeter(in: lost.bucket, &writer)
            switch lost.kind {
            case .version(let id): try giveUpVersion(id, of: lost, &writer, &effects)
            case .part(let upload, let number):
                try giveUpPart(KeySchema.part(upload, number), &writer, &effects)
                let bucket = try bucket(BucketReference(name: lost.bucket, requiredOwner: nil), writer)
                try charge(bucket, bytes: 0 &- lost.size, objects: 0, weight: -RecordWeight.ofPart(isExternal: false), &writer)
            }
            try settleMeter(&writer)
        } catch { throw Self.failure(error) }
        digest = writer.digest
    }

    static func failure(_ stop: ApplyStop) -> MetadataStoreFailure {
        switch stop {
        case .failed(let failure): failure
        case .refused(let refusal): .damaged(RecordDamage("BucketRecord", "\(refusal)"))
        }
    }

    private mutating func giveUpVersion(
        _ id: ObjectVersionID, of lost: LostObject, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        let bucket = try bucket(BucketReference(name: lost.bucket, requiredOwner: nil), writer)
        let state = try keyState(bucket, lost.key, writer)
        guard let version = try version(id, state, writer),
            let record = try writer.read(version.key, in: KeySchema.objects, VersionRecord.decode)?.record
        else { throw .damaged("VersionRecord", "it cannot be read again") }
        if record.flags.contains(.hasManifest), case .link(let link) = try storedManifest(at: version.key, writer).record {
            try unlink(version, link, in: bucket, amendmentContext, &writer, &effects)
        } else {
            try releaseContent(of: version, keepsInline: false, &writer, &effects)
        }
        var change = CounterChange()
        change.removeVersion(size: record.size)
        if version.position == state.newest?.position {
            change.objects = -1
            try attach(state, to: 0, &writer)
        }
        if bucket.versioning == .unversioned {
            writer.delete(version.key, in: KeySchema.objects, removing: version.contribution)
        } else {
            let marker = VersionRecord(
                flags: record.flags.intersection(.isNull).union(.isDeleteMarker),
                modifiedMilliseconds: record.writtenMilliseconds, size: 0, etag: Self.tagOfLoss, checksum: nil,
                owner: record.owner, attributes: StoredAttributes(), bodyHash: 0, bodyID: nil)
            writer.put(marker.encode(), for: version.key, in: KeySchema.objects, replacing: version.contribution)
            change.addVersion(size: 0)
        }
        try count(change, in: bucket, &writer)
    }

    /// The upload stays: its client can send the part again.
    private mutating func giveUpPart(
        _ key: [UInt8], _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        guard let part = try writer.read(key, in: KeySchema.parts, PartRecord.decode),
            case .stored(let id) = part.record.location, let (upload, number) = unsafe KeySchema.part(in: key.span.bytes)
        else { throw .damaged("PartRecord", "it cannot be read again") }
        try removeReference(to: id, from: .part(upload, number: number), &writer, &effects)
        writer.delete(key, in: KeySchema.parts, removing: part.contribution)
    }
}
