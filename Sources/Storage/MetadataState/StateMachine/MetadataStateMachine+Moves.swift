import BodyIdentity
import KeyValueStore

/// The move queue, and the steps that change a body's place. A step gives up the old place only when the new one is certain.
extension MetadataStateMachine {
    mutating func enqueueBodies(
        of version: StoredVersion, in bucket: BucketView, for move: MoveJob, as kind: PartTask.Kind, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        if let id = version.bodyID { _ = try enqueue(id, of: .version(key: version.key), for: move, &writer, &effects) }
        guard version.head.flags.hasStoredParts else { return }
        if let link = try linkIfCostly(version, in: bucket, &writer) {
            _ = try setCounted(PartTask?.none, for: KeySchema.partTask(PartTask.ID(.joinJob, link.list)), &writer)
            var task = PartTask(PartTask.ID(kind, link.list), key: version.key, in: bucket)
            task.move = MoveJob(target: move.target, source: move.source)
            return try start(task, partCount: Int(version.head.etag.partCount), context, &writer, &effects)
        }
        let manifest = try loadManifest(at: version.key, writer)
        for part in manifest.parts {
            guard let id = part.record.storedBodyID else { continue }
            _ = try enqueue(id, of: .part(manifest.upload, number: part.number), for: move, &writer, &effects)
        }
    }

    /// For the version that has just been placed with the same bodies. A list keeps its id, and so its moves.
    mutating func passOnMoves(
        of version: StoredVersion, to state: KeyState, _ content: NewContent, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        guard hasMoves else { return }
        var heirs: [(id: BodyID, old: BodyUser, new: BodyUser)] = []
        if let id = version.bodyID {
            let key = state.unversionedKey ?? KeySchema.version(state.bucket.id, state.objectKey, context.position)
            heirs.append((id, .version(key: version.key), .version(key: key)))
        } else if content.link == nil, let manifest = content.manifest {
            let old = try storedManifest(at: version.key, writer).record.upload
            for part in manifest.parts {
                guard let id = part.record.storedBodyID else { continue }
                heirs.append((id, .part(old, number: part.number), .part(manifest.upload, number: part.number)))
            }
        }
        for heir in heirs {
            guard var move = try queuedMove(of: heir.id, for: heir.old, writer) else { continue }
            move.user = heir.new
            try setMove(move, of: heir.id, for: heir.new, &writer)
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

    /// The version keeps its revision, because no client can see the difference.
    @inline(never)
    mutating func replaceBody(
        _ request: ReplaceBody, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let (old, new, user) = (request.old, request.new, request.user)
        try requireUnreferenced(request.body, writer)
        let store: String? = new.id.isBornOutside ? try reservation(ofNew: new.id, writer)?.copy.store : nil
        guard let move = try queuedMove(of: old, for: user, writer), move.target.store == store, move.body.length == new.length
        else { throw .refused(.changedMove) }
        var owner = BodyReference.Owner.versions(count: 1)
        switch user {
        case .version(let key):
            guard let stored = try writer.read(key, in: KeySchema.objects, VersionRecord.decode), stored.record.bodyID == old
            else { throw .damaged("BodyMove", "its version does not use the body") }
            var record = stored.record
            record.bodyID = new.id
            if coordination != nil, record.revision == 0 { record.revision = stored.contribution.legacyRevision }
            writer.put(record.encode(), for: key, in: KeySchema.objects, replacing: stored.contribution)
            owner = .version(key: key)
        case .part(let upload, let number): try replace(old, by: new.id, inPart: number, of: upload, &writer)
        }
        let original: BodyID = try requireReference(old, writer).record.original ?? old
        try addReference(to: new, from: owner, &writer, &effects)
        try updateReference(new.id, &writer) { $0.original = original }
        try removeReference(to: old, from: user, &writer, &effects)
        return .done
    }

    /// A manifest comes first, because the records of its parts can linger until their task removes them.
    private mutating func replace(
        _ old: BodyID, by new: BodyID, inPart number: UInt16, of upload: UploadID,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        var manifestKey: [UInt8]? = KeySchema.manifest(ofList: upload)
        if try !writer.contains(KeySchema.partList(upload), in: KeySchema.system) {
            manifestKey = try writer.read(KeySchema.completed(upload), in: KeySchema.system, CompletedRecord.decode)?.record
                .versionKey
        }
        if let manifestKey, let stored = try writer.read(manifestKey, in: KeySchema.manifests, ManifestRecord.decode),
            let index = stored.record.parts.firstIndex(where: { $0.number == number && $0.record.storedBodyID == old })
        {
            var manifest = stored.record
            manifest.parts[index].record.location = .stored(new)
            writer.put(manifest.encode(), for: manifestKey, in: KeySchema.manifests, replacing: stored.contribution)
            outside?.replacedPartCount &+= 1
            return
        }
        let key = KeySchema.part(upload, number)
        guard let stored = try writer.read(key, in: KeySchema.parts, PartRecord.decode), stored.record.storedBodyID == old
        else { throw .damaged("BodyMove", "its part does not use the body") }
        var record = stored.record
        record.location = .stored(new)
        writer.put(record.encode(), for: key, in: KeySchema.parts, replacing: stored.contribution)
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

    var hasMoves: Bool { outside?.moves.count ?? 0 > 0 }

    func queuedMove(of id: BodyID, for user: BodyUser? = nil, _ writer: DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> BodyMove?
    {
        try writer.record(KeySchema.move(of: id, for: user))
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
        _ move: BodyMove?, of id: BodyID, for user: BodyUser? = nil,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> BodyMove? {
        try setCounted(move, for: KeySchema.move(of: id, for: user), &writer)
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
