import BodyIdentity
package import KeyValueStore

/// The `bodies` family: a stored body is needed exactly as long as it is named there.
extension MetadataStateMachine {
    func putReference(
        _ id: BodyID, _ reference: BodyReference, replacing old: BodyReference? = nil,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) {
        let key = KeySchema.body(id)
        let contribution = old.map { RecordHash.contribution(KeySchema.bodies, key, $0.encode()) }
        writer.put(reference.encode(), for: key, in: KeySchema.bodies, replacing: contribution)
    }

    func release(
        _ id: BodyID, _ reference: BodyReference, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) {
        writer.delete(KeySchema.body(id), in: KeySchema.bodies, holding: reference.encode())
        effects.releasedBodies.append(id)
    }

    /// One more version needs a body.
    func share(_ id: BodyID, _ writer: inout DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) {
        let key = KeySchema.body(id)
        guard let stored = try writer.read(key, in: KeySchema.bodies, BodyReference.decode) else {
            throw .damaged("BodyReference", "a version has none")
        }
        var count: UInt64 = 1
        if case .versions(let known) = stored.record.owner { count = known }
        let reference = BodyReference(.versions(count: count + 1), length: stored.record.length)
        writer.put(reference.encode(), for: key, in: KeySchema.bodies, replacing: stored.contribution)
    }

    /// A version needs a body no more. Others may.
    func releaseByVersion(
        _ id: BodyID, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        let key = KeySchema.body(id)
        guard let stored = try writer.read(key, in: KeySchema.bodies, BodyReference.decode) else {
            throw .damaged("BodyReference", "a version has none")
        }
        if case .versions(let count) = stored.record.owner, count > 1 {
            let reference = BodyReference(.versions(count: count - 1), length: stored.record.length)
            writer.put(reference.encode(), for: key, in: KeySchema.bodies, replacing: stored.contribution)
            return
        }
        writer.delete(key, in: KeySchema.bodies, removing: stored.contribution)
        effects.releasedBodies.append(id)
    }

    /// A body that is put belongs to one version or part: another one would delete it.
    func requireUnreferenced(
        _ body: VersionBody, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        guard case .stored(let stored) = body else { return }
        if try writer.contains(KeySchema.body(stored.id), in: KeySchema.bodies) {
            throw .refused(.invalidArgument, "the body belongs to an object already")
        }
        if try writer.contains(KeySchema.abandoned(stored.id), in: KeySchema.system) {
            throw .refused(.unavailable, "the body was given up, because nothing had named it for long")
        }
    }

    /// From here on no record may name these bodies; those that one names already stay as they are.
    func abandonBodies(
        _ ids: [BodyID], _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let record = AbandonedRecord(timestamp: context.timestamp).encode()
        for id in ids {
            if try writer.contains(KeySchema.body(id), in: KeySchema.bodies) { continue }
            effects.releasedBodies.append(id)
            let key = KeySchema.abandoned(id)
            // Each replica that has the file says so.
            if try writer.contains(key, in: KeySchema.system) { continue }
            writer.put(record, for: key, in: KeySchema.system, replacing: nil)
        }
        return .done
    }

    /// What another state has given up is given up in this one, too, unless this one names it. Within a batch, outside of operations.
    ///
    /// - Parameter start: `KeySchema.abandonedPrefix`, or what the previous call returned.
    /// - Returns: where to continue after `countMax` tombstones; nil at the end.
    package mutating func keepAbandonedBodies(
        of other: some KeyValueReader, from start: [UInt8], countMax: Int, in transaction: some KeyValueTransaction
    ) throws(MetadataStoreFailure) -> [UInt8]? {
        let prefix = KeySchema.abandonedPrefix
        var writer = DigestingTransaction(transaction, digest: digest)
        defer { digest = writer.digest }
        do throws(KeyValueStoreError) {
            var cursor = try other.makeCursor(in: KeySchema.system, from: start, to: nil, tier: .all)
            try cursor.seekToFirst()
            for count in 0... {
                guard cursor.isValid, case let key = cursor.copiedKey, key.starts(with: prefix) else { break }
                if count == countMax { return key }
                // What follows the prefix is the body's key.
                let isNamed = try transaction.read(Array(key.dropFirst(prefix.count)), in: KeySchema.bodies, tier: .all) { _ in
                }
                let isKnown = try transaction.read(key, in: KeySchema.system, tier: .all) { _ in }
                if !isNamed, !isKnown {
                    let record = cursor.withValue { $0.copy(0..<$0.byteCount) }
                    writer.put(record, for: key, in: KeySchema.system, replacing: nil)
                }
                try cursor.next()
            }
        } catch { throw .store(error) }
        return nil
    }

    /// The body of a refused change will be named by nothing, on any replica (unless something else names it).
    func releaseBody(
        namedBy change: MetadataChange, _ writer: DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        guard let stored = change.storedBody else { return }
        if try writer.contains(KeySchema.body(stored.id), in: KeySchema.bodies) { return }
        effects.releasedBodies.append(stored.id)
    }
}
