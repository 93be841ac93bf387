import KeyValueStore

extension MetadataStateMachine {
    private static let fingerprintCountMax = 1 << 16

    @inline(never)
    mutating func stillHas(
        _ grounds: AccessGrounds, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> Bool {
        if accessFingerprints.count > Self.fingerprintCountMax { accessFingerprints = [:] }
        for record in grounds.lists.joined() {
            if record.key.utf8.starts(with: AccessGrounds.bucketPrefix.utf8) {
                let name = String(decoding: record.key.utf8.dropFirst(AccessGrounds.bucketPrefix.utf8.count), as: UTF8.self)
                let bucket = try writer.read(KeySchema.bucket(name), in: KeySchema.buckets, BucketRecord.decode)
                guard record.fingerprint == bucket?.record.documents?.index ?? 0 else { return false }
                continue
            }
            // By bytes, as in the store: strings with different bytes can be equal.
            let key = KeySchema.access(record.key)
            if accessFingerprints[key] == nil {
                let stored = try writer.read(key, in: KeySchema.system, AccessRecord.decode)
                accessFingerprints[key] = stored.map { AccessGrounds.fingerprint(of: $0.record) } ?? 0
            }
            if accessFingerprints[key] != record.fingerprint { return false }
        }
        return true
    }

    /// Changes access records, if they are still those that the changes were made for.
    mutating func changeAccess(
        _ request: ChangeAccess, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let scope = request.owner.map { AccessScope($0) } ?? .all
        guard request.appends || request.expected == access?.record.versions[scope] else {
            throw .refused(EngineError.accessChanged)
        }
        guard request.changes.count <= AccessLimits.changeCountMax,
            Set(request.changes.map(\.key)).count == request.changes.count
        else { throw .refused(.invalidArgument, "too many changes, or two of the same record") }
        var request = request
        for (place, change) in request.changes.enumerated() where request.appends {
            let stored = try writer.read(KeySchema.access(change.key), in: KeySchema.system, AccessRecord.decode)
            request.changes[place].value?.insert(contentsOf: stored?.record ?? [], at: 0)
        }
        var concerned = request.owner ?? .cluster
        var old: [StateDigest?] = []
        var byteCount = access?.record.byteCount ?? 0
        for change in request.changes {
            let keyByteCount = change.key.utf8.count
            guard keyByteCount > 0, keyByteCount <= AccessLimits.keyByteCountMax,
                change.value?.count ?? 0 <= AccessLimits.valueByteCountMax
            else { throw .refused(.invalidArgument, "an access record is too long") }
            let stored = try writer.read(KeySchema.access(change.key), in: KeySchema.system, AccessRecord.decode)
            for case let value? in [stored?.record, change.value] where request.owner != nil {
                let owner = AccessOwner(key: change.key, value: value)
                // Another account may have taken the id of an access key meanwhile.
                guard owner == request.owner || owner == .cluster else { throw .refused(EngineError.accessChanged) }
                if owner == .cluster { concerned = .cluster }
            }
            if let stored { byteCount -= UInt64(keyByteCount + stored.record.count) }
            if let value = change.value { byteCount += UInt64(keyByteCount + value.count) }
            old.append(stored?.contribution)
        }
        let byteCountMax = request.owner == nil ? AccessLimits.byteCountMax : AccessLimits.byteCountCeiling
        guard byteCount <= byteCountMax || byteCount <= access?.record.byteCount ?? 0 else {
            throw .refused(.limitExceeded, "there are too many users, keys and policies")
        }

        for (change, old) in zip(request.changes, old) {
            let key = KeySchema.access(change.key)
            accessFingerprints[key] = nil
            if let value = change.value {
                writer.put(AccessRecord.encode(value), for: key, in: KeySchema.system, replacing: old)
            } else if let old {
                writer.delete(key, in: KeySchema.system, removing: old)
            }
        }
        var record = AccessStateRecord(version: context.position, byteCount: byteCount)
        if let before = access?.record.versions { record.versions = before.changed(by: concerned, at: context.position) }
        let contribution = writer.put(
            record.encode(), for: KeySchema.accessState, in: KeySchema.system, replacing: access?.contribution)
        access = Stored(record: record, contribution: contribution)
        effects.changedAccess = AccessUpdate(
            versions: record.versions, changes: (effects.changedAccess?.changes ?? []) + request.changes)
        return .done
    }
}

extension AccessRecords {
    /// - Throws: what the store throws.
    init<Reader: KeyValueReader>(_ reader: MetadataReader<Reader>) throws(MetadataReadError) {
        self.init()
        guard let state = try reader.record(KeySchema.accessState, in: KeySchema.system, AccessStateRecord.decode) else {
            return
        }
        var changes: [AccessChange] = []
        var cursor = try reader.cursor(in: KeySchema.system, from: KeySchema.access(""), to: KeySchema.pastAccess)
        while cursor.isValid {
            let key = String(decoding: cursor.copiedKey.dropFirst(KeySchema.accessPrefix.count), as: UTF8.self)
            changes.append(AccessChange(key: key, value: try cursor.decodeValue(AccessRecord.decode)))
            try cursor.step()
        }
        apply(AccessUpdate(versions: state.versions, changes: changes))
    }
}
