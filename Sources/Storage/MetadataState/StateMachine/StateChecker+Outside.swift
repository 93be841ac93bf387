import BodyIdentity
import KeyValueStore

/// The records of docs/formats/outside-state.md.
extension StateChecker {
    /// - Returns: false if the key in `system` is not one of them.
    mutating func checkOutside(_ key: [UInt8]) throws(MetadataStoreFailure) -> Bool {
        if key.starts(with: KeySchema.copyPrefix) {
            if let record: CopyRecord = try recount(key) { checkCopy(key, record) }
        } else if key.starts(with: KeySchema.reservedCopyPrefix) || key.starts(with: KeySchema.releasedCopyPrefix) {
            if let record = try read(key, in: KeySchema.system, CopyRecord.decode) {
                ledger.stated(.copyQueues, key + record.encode())
            }
        } else if key.starts(with: KeySchema.movePrefix) {
            if let move: BodyMove = try recount(key) { try checkMove(key, move) }
        } else if key.starts(with: KeySchema.placementPrefix) {
            guard let placement: BucketPlacement = try recount(key) else { return true }
            let bucket = try read(KeySchema.bucket(placement.bucket), in: KeySchema.buckets, BucketRecord.decode)
            if bucket.map({ KeySchema.placement(of: $0.id) }) != key {
                report.add("system \(Self.hex(key)): the placement belongs to no bucket")
            }
            for place in [placement.place, placement.job?.target] { expectRegistered(place?.store, key) }
        } else if key.starts(with: KeySchema.claimPrefix) {
            guard let claim = try read(key, in: KeySchema.system, OutsideClaim.decode) else { return true }
            if outside?.stores.contains(where: { KeySchema.note(of: claim, in: $0.name) == key }) != true {
                report.add("system \(Self.hex(key)): the note of a claim does not match its key")
            }
        } else {
            return key == KeySchema.outside
        }
        return true
    }

    /// - Parameter key: in `bodies`.
    mutating func checkPlace(_ key: [UInt8], _ reference: BodyReference) {
        guard let copy = reference.copy else { return }
        ledger.found(.liveCopies, key + copy.encode() + reference.length.encode())
        if reference.isLocal { ledger.found(.returns, key) }
    }

    private mutating func checkCopy(_ key: [UInt8], _ record: CopyRecord) {
        let copy = record.copy
        expectRegistered(copy.store, key)
        let isReleased = record.phase == .released
        let fitsPhase = isReleased == (record.release != 0) && (isReleased || record.isWhole != record.isReserved)
        if key != KeySchema.record(of: copy) || !fitsPhase || record.release > report.appliedIndex {
            report.add("system \(Self.hex(key)): the copy's record contradicts itself")
        }
        if let entry = KeySchema.queueEntry(of: record) {
            ledger.found(.copyQueues, entry + record.encode())
        } else {
            ledger.stated(.liveCopies, KeySchema.body(copy.body) + copy.encode() + record.length.encode())
        }
    }

    private mutating func checkMove(_ key: [UInt8], _ move: BodyMove) throws(MetadataStoreFailure) {
        expectRegistered(move.target.store, key)
        let bodyKey = KeySchema.body(move.body.id)
        if move.returnIndex != 0 { ledger.stated(.returns, bodyKey) }
        guard key == KeySchema.move(of: move.body.id, for: move.user),
            let reference = try read(bodyKey, in: KeySchema.bodies, BodyReference.decode),
            reference.length == move.body.length, move.user != nil || reference.copy?.store != move.target.store
        else { return report.add("system \(Self.hex(key)): the queued body is gone, or has reached its target") }
    }

    private mutating func expectRegistered(_ store: String?, _ key: [UInt8]) {
        if let store, outside?[store: store] == nil { report.add("system \(Self.hex(key)): its outside store is unknown") }
    }

    mutating func recount<Record: OutsideCounted>(_ key: [UInt8]) throws(MetadataStoreFailure) -> Record? {
        let record = try read(key, in: KeySchema.system, Record.decode)
        if var state = outside.take() {
            record?.count(in: &state, times: 1)
            outside = state
        }
        return record
    }
}
