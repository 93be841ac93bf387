import BodyIdentity
package import KeyValueStore

/// The `bodies` family: a stored body is needed exactly as long as it is named there.
extension MetadataStateMachine {
    /// - Precondition: `requireUnreferenced` has accepted the body.
    mutating func addReference(
        to body: StoredBody, from owner: BodyReference.Owner, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        var reference = BodyReference(owner, length: body.length)
        if body.id.isBornOutside {
            guard let record = try reservation(ofNew: body.id, writer) else {
                throw .damaged("CopyRecord", "it cannot be read again")
            }
            try makeLive(record, length: body.length, &writer)
            (reference.isLocal, reference.copy) = (false, record.copy)
        } else {
            effects.referencedBodies.append(body)
        }
        writer.put(reference.encode(), for: KeySchema.body(body.id), in: KeySchema.bodies, replacing: nil)
    }

    func requireReference(
        _ id: BodyID, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> Stored<BodyReference> {
        guard let stored = try writer.read(KeySchema.body(id), in: KeySchema.bodies, BodyReference.decode) else {
            throw .damaged("BodyReference", "a body that is in use has none")
        }
        return stored
    }

    /// - Returns: the reference as it was before.
    @discardableResult
    func updateReference(
        _ id: BodyID, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ change: (inout BodyReference) -> Void
    ) throws(ApplyStop) -> BodyReference {
        let stored = try requireReference(id, writer)
        var reference = stored.record
        change(&reference)
        writer.put(reference.encode(), for: KeySchema.body(id), in: KeySchema.bodies, replacing: stored.contribution)
        return stored.record
    }

    /// One more version or part needs a body.
    func share(_ id: BodyID, asCopy: Bool = false, _ writer: inout DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop)
    {
        try updateReference(id, &writer) { reference in
            var count: UInt64 = 1
            if case .versions(let known) = reference.owner { count = known }
            reference.owner = .versions(count: count + 1)
            if asCopy { reference.isCopied = true }
        }
    }

    /// A version or a part no longer needs a body. Other versions may.
    mutating func removeReference(
        to id: BodyID, from user: BodyUser, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        if hasMoves { try setMove(nil, of: id, for: user, &writer) }
        let stored = try requireReference(id, writer)
        if case .versions(let count) = stored.record.owner, count > 1 {
            try updateReference(id, &writer) {
                $0.owner = .versions(count: count - 1)
                if count == 2 { $0.isCopied = false }
            }
            return
        }
        writer.delete(KeySchema.body(id), in: KeySchema.bodies, removing: stored.contribution)
        try unmarkLost(id, &writer)
        var mayHaveFiles = stored.record.isLocal
        if case .some = outside {
            try releaseCopy(stored.record.copy, &writer)
            if try setMove(nil, of: id, &writer)?.target == .local { mayHaveFiles = true }
        }
        if mayHaveFiles { effects.releasedBodies.append(id) }
    }

    /// A body that is put belongs to one version or part: another one would delete it.
    func requireUnreferenced(
        _ body: VersionBody, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        guard case .stored(let stored, _) = body else { return }
        if try writer.contains(KeySchema.body(stored.id), in: KeySchema.bodies) {
            throw .refused(.invalidArgument, "the body belongs to an object already")
        }
        if try writer.contains(KeySchema.abandoned(stored.id), in: KeySchema.system) {
            throw .refused(.unavailable, "the body was given up, because nothing had named it for long")
        }
        if stored.id.isBornOutside { _ = try requireReserved(reservation(ofNew: stored.id, writer)) }
    }

    /// From here on no record may name these bodies; those that one names already stay as they are.
    func abandonBodies(
        _ ids: [BodyID], _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let record = AbandonedRecord(timestamp: context.timestamp).encode()
        for id in ids {
            if let reference = try writer.read(KeySchema.body(id), in: KeySchema.bodies, BodyReference.decode)?.record {
                // A move has left the file behind. There is no tombstone, because the body may come back.
                if !reference.isLocal, try queuedMove(of: id, writer)?.target != .local { effects.releasedBodies.append(id) }
                continue
            }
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
    mutating func releaseBody(
        namedBy change: MetadataChange, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        guard let stored = change.storedBody else { return }
        if stored.id.isBornOutside { return try discardReservation(of: stored.id, &writer) }
        if try writer.contains(KeySchema.body(stored.id), in: KeySchema.bodies) { return }
        effects.releasedBodies.append(stored.id)
    }
}
