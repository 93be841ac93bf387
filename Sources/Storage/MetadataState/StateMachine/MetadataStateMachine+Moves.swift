import BodyIdentity
import KeyValueStore

/// The move queue, and the steps that change a body's place. A step gives up the old place only when the new one is certain.
extension MetadataStateMachine {
    mutating func enqueueBodies(
        of version: StoredVersion, in bucket: BucketView, for move: MoveJob, as kind: PartTask.Kind, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        if let id = version.bodyID { _ = try enqueue(id, for: move, &writer, &effects) }
        guard version.head.flags.hasStoredParts else { return }
        if let link = try linkIfCostly(version, in: bucket, &writer) {
            _ = try setCounted(PartTask?.none, for: KeySchema.partTask(PartTask.ID(.joinJob, link.list)), &writer)
            var task = PartTask(PartTask.ID(kind, link.list), key: version.key, in: bucket)
            task.move = MoveJob(target: move.target, source: move.source)
            return try start(task, partCount: Int(version.head.etag.partCount), context, &writer, &effects)
        }
        for part in try loadManifest(at: version.key, writer).parts {
            if let id = part.record.storedBodyID { _ = try enqueue(id, for: move, &writer, &effects) }
        }
    }

    /// Replaces any earlier target. - Returns: the body's length, or nil if it is there already.
    mutating func enqueue(
        _ id: BodyID, to target: BodyPlace, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> UInt64? {
        let earlier = try queuedMove(of: id, writer)
        if let earlier, earlier.target == target { return earlier.body.length }
        if earlier?.target == .local {
            try updateReference(id, &writer) { $0.isLocal = false }
            effects.releasedBodies.append(id)
        }
        let reference = try requireReference(id, writer).record
        let isThere = reference.copy?.store == target.store
        let move: BodyMove? = isThere ? nil : BodyMove(body: StoredBody(id: id, length: reference.length), target: target)
        try setMove(move, of: id, &writer)
        return move?.body.length
    }

    /// - Returns: false if the copy is no longer wanted, and was released.
    mutating func finishMove(
        _ copy: OutsideCopy, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> Bool {
        let reservation = try requireReserved(copyRecord(copy, writer))
        guard try queuedMove(of: copy.body, writer)?.target == .store(copy.store) else {
            try releaseCopy(copy, &writer)
            return false
        }
        let old = try updateReference(copy.body, &writer) { ($0.isLocal, $0.copy) = (false, copy) }
        try makeLive(reservation, length: old.length, &writer)
        try releaseCopy(old.copy, &writer)
        try setMove(nil, of: copy.body, &writer)
        try unmarkLost(copy.body, &writer)
        if old.isLocal { effects.releasedBodies.append(copy.body) }
        return true
    }

    mutating func beginReturn(
        _ id: BodyID, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> UInt64 {
        var move = try requireMove(of: id, to: .local, writer)
        move.returnIndex = entry.index
        try updateReference(id, &writer) { $0.isLocal = true }
        try setMove(move, of: id, &writer)
        // The same batch may have moved the body out.
        effects.releasedBodies.removeAll { $0 == id }
        effects.referencedBodies.append(move.body)
        effects.needsSync = true
        return move.returnIndex
    }

    mutating func finishReturn(
        _ id: BodyID, begun: UInt64, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        guard begun != 0, try requireMove(of: id, to: .local, writer).returnIndex == begun else { throw .refused(.changedMove) }
        let old = try updateReference(id, &writer) { $0.copy = nil }
        try releaseCopy(old.copy, &writer)
        try setMove(nil, of: id, &writer)
    }

    /// A snapshot file has no bytes of a body that is halfway back, so its return starts over.
    mutating func restartReturns(_ writer: inout DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) {
        var begun: [StoredBody] = []
        let prefix = KeySchema.movePrefix
        try writer.scan(KeySchema.system, from: prefix, to: KeySchema.past(prefix), BodyMove.decode) {
            (_, move) throws(ApplyStop) in
            if move.record.returnIndex != 0 { begun.append(move.record.body) }
            return true
        }
        for body in begun {
            try updateReference(body.id, &writer) { $0.isLocal = false }
            try setMove(BodyMove(body: body, target: .local), of: body.id, &writer)
        }
    }

    // MARK: Records

    func queuedMove(of id: BodyID, _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) -> BodyMove? {
        try writer.record(KeySchema.move(of: id))
    }

    func requireMove(
        of id: BodyID, to target: BodyPlace, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> BodyMove {
        guard let move = try queuedMove(of: id, writer), move.target == target else { throw .refused(.changedMove) }
        return move
    }

    /// - Returns: the entry that it replaces.
    @discardableResult
    mutating func setMove(
        _ move: BodyMove?, of id: BodyID, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> BodyMove? {
        try setCounted(move, for: KeySchema.move(of: id), &writer)
    }
}

extension VersionFlags {
    var hasStoredParts: Bool { contains(.hasManifest) && !contains(.isExternal) }
}

extension PartRecord {
    var storedBodyID: BodyID? { if case .stored(let id) = location { id } else { nil } }
}

extension EngineError {
    fileprivate static let changedMove = EngineError(
        .preconditionFailed, "the body's move was finished, restarted or cancelled")
}
