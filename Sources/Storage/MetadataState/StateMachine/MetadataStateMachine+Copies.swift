import BodyIdentity
import KeyValueStore

/// The life of a copy in an outside store. It never goes back to an earlier phase.
///
///     reserved ──► live ──► released ──► forgotten
///         └────────────────────┘
extension MetadataStateMachine {
    mutating func reserve(
        _ copy: OutsideCopy, forMove: Bool, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> UInt64 {
        guard outside?.lineage == copy.lineage, outside?[store: copy.store] != nil else {
            throw .refused(.unavailable, "the lineage or the outside store is not the current one")
        }
        if forMove {
            _ = try requireMove(of: copy.body, to: .store(copy.store), writer)
            if try writer.contains(KeySchema.record(of: copy), in: KeySchema.system) { throw .refused(.notNewBody) }
        } else {
            // A PUT names only the body, so a new body must never have two reservations.
            if let earlier = try firstCopy(of: copy.body, writer) {
                guard earlier.phase == .reserved, earlier.copy.nonce == copy.nonce, earlier.copy.store == copy.store,
                    earlier.copy.lineage == copy.lineage
                else { throw .refused(.notNewBody) }
                return earlier.copy.birth
            }
            guard copy.body.isBornOutside, try !writer.contains(KeySchema.body(copy.body), in: KeySchema.bodies) else {
                throw .refused(.notNewBody)
            }
        }
        try save(CopyRecord(copy, phase: forMove ? .reservedForMove : .reserved, milliseconds: entryTime(writer)), &writer)
        return copy.birth
    }

    mutating func renew(_ copy: OutsideCopy, _ writer: inout DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) {
        var record = try requireReserved(copyRecord(copy, writer))
        record.milliseconds = max(record.milliseconds, try entryTime(writer))
        try save(record, &writer)
    }

    /// A reservation from before a restore does not count: the collector of its lineage may have deleted the segments.
    func requireReserved(_ record: CopyRecord?) throws(ApplyStop) -> CopyRecord {
        guard let record, record.isReserved, record.copy.lineage == outside?.lineage else { throw .refused(.lapsedReservation) }
        return record
    }

    func reservation(
        ofNew id: BodyID, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> CopyRecord? {
        let first = try firstCopy(of: id, writer)
        return first?.phase == .reserved ? first : nil
    }

    mutating func makeLive(
        _ reservation: CopyRecord, length: UInt64, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        var record = reservation
        (record.phase, record.isWhole, record.length) = (.live, true, length)
        try save(record, &writer)
    }

    // MARK: Releasing

    mutating func releaseReservations(
        _ copies: [OutsideCopy], before milliseconds: UInt64?, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> UInt64 {
        var count: UInt64 = 0
        for copy in copies {
            guard let record = try copyRecord(copy, writer), record.isReserved else { continue }
            if let milliseconds, record.milliseconds >= milliseconds { continue }
            try releaseCopy(copy, &writer)
            count += 1
        }
        return count
    }

    mutating func discardReservation(
        of id: BodyID, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        if let record = try reservation(ofNew: id, writer) { try releaseCopy(record.copy, &writer) }
    }

    mutating func releaseCopy(
        _ copy: OutsideCopy?, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        guard let copy else { return }
        guard var record = try copyRecord(copy, writer) else { throw .damaged("CopyRecord", "a copy that is in use has none") }
        record.milliseconds = max(record.milliseconds, try entryTime(writer))
        (record.phase, record.release) = (.released, max(entry.index, appliedIndex))
        try save(record, &writer)
    }

    mutating func forgetCopies(
        _ copies: [OutsideCopy], lineage: OutsideID, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> UInt64 {
        guard let state = outside, state.lineage == lineage else { return 0 }
        var count: UInt64 = 0
        for copy in copies {
            guard let record = try copyRecord(copy, writer), record.phase == .released else { continue }
            if record.release > state.lineages[store: copy.store].horizon { continue }
            try replaceRecord(of: copy, with: nil, &writer)
            count += 1
        }
        return count
    }

    // MARK: Records

    func copyRecord(
        _ copy: OutsideCopy, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> CopyRecord? {
        let found: CopyRecord? = try writer.record(KeySchema.record(of: copy))
        return found?.copy == copy ? found : nil
    }

    private func firstCopy(
        of id: BodyID, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> CopyRecord? {
        var first: CopyRecord?
        let (start, end) = KeySchema.copies(of: id)
        try writer.scan(KeySchema.system, from: start, to: end, CopyRecord.decode) { (_, stored) throws(ApplyStop) in
            first = stored.record
            return false
        }
        return first
    }

    private mutating func save(
        _ record: CopyRecord, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        try replaceRecord(of: record.copy, with: record, &writer)
    }

    mutating func replaceRecord(
        of copy: OutsideCopy, with new: CopyRecord?, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        if let old = try setCounted(new, for: KeySchema.record(of: copy), &writer), let key = KeySchema.queueEntry(of: old) {
            writer.delete(key, in: KeySchema.system, holding: old.encode())
        }
        if let new, let key = KeySchema.queueEntry(of: new) {
            writer.put(new.encode(), for: key, in: KeySchema.system, replacing: nil)
        }
    }

    /// Deadlines count from this time, so a clock that is behind must not put it before the `TimeMark`.
    func entryTime(_ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) -> UInt64 {
        let mark: TimeMark? = try writer.record(KeySchema.timeMark)
        return max(entry.milliseconds, mark?.milliseconds ?? 0)
    }
}

extension EngineError {
    package static let lapsedReservation = EngineError(.unavailable, "the body's reservation in the outside store has ended")
    fileprivate static let notNewBody = EngineError(.invalidArgument, "the id cannot be used for a new copy")
}
