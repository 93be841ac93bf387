package import BodyIdentity
package import KeyValueStore
package import MetadataState
package import Raft

/// What the replicated state says of replacements of itself: the value of "replication/restore".
///
/// While one is prepared no replica deletes a body. The file of one that was made stays on the nodes that have it until every
/// member has applied the entry (`Command.settleRestores`), since a member that lacks it fetches it. From then on no log may
/// bring the entry to a new member: the file is gone (`settled`, and `RaftCore.retire`).
package struct RestoreState: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1
    package static let unsettledCountMax = 16

    /// One that is prepared, in the session of the node that does.
    package struct Preparation: Hashable, Sendable {
        package var restore: RestoreID
        package var session: SessionID
        /// A lock was set since it began, which the search for a `LockConflict` may have missed. It can only be cancelled then.
        package var hasNewLock = false
        /// The last entry since it began that changed who may do what, or zero. Only from `ClusterVersion.safeDefaults`.
        package var accessIndex = LogIndex.zero
    }

    /// One that was made, and may have members yet that have not got there.
    package struct Unsettled: Hashable, Sendable {
        package var index: LogIndex
        package var file: StoredBody
    }

    package var preparation: Preparation?
    /// Ascending.
    package var unsettled: [Unsettled] = []
    /// Replacements up to this entry are settled.
    package var settled = LogIndex.zero
    /// Only from `ClusterVersion.safeDefaults`. A promotion keeps it.
    package var shift = IndexShift()

    package init() {}

    /// What a state says. - Throws: where it cannot be read.
    package init(of reader: some KeyValueReader) throws(MetadataStoreFailure) {
        guard let value = try StoredReplication.read(reader, ReplicationKeys.restore) else { return }
        self = try StoredReplication.decoded("restore", value, RestoreState.decode)
    }

    /// Whether the state's cluster began empty and was never restored. Promotion and growth found a cluster on an older state.
    package static func isOriginal(_ reader: some KeyValueReader) throws(MetadataStoreFailure) -> Bool {
        guard let value = try StoredReplication.read(reader, ReplicationKeys.genesis) else { return false }
        let genesis = try StoredReplication.decoded("genesis", value, GenesisRecord.decode).genesis
        let state = try RestoreState(of: reader)
        return genesis.index == LogIndex(1) && state.settled == .zero && state.unsettled.isEmpty
    }

    func needs(_ body: BodyID) -> Bool { unsettled.contains { $0.file.id == body } }

    // MARK: Bytes

    func encode() -> [UInt8] {
        var bytes: [UInt8] = [Self.layoutVersion]
        var code: UInt8 = preparation.map { $0.hasNewLock ? 2 : 1 } ?? 0
        if let preparation, preparation.accessIndex > .zero { code += 2 }
        bytes.append(code)
        if let preparation {
            bytes.append(preparation.restore)
            bytes.append(preparation.session)
            if code > 2 { bytes.appendLittleEndian(preparation.accessIndex.rawValue) }
        }
        bytes.appendLittleEndian(settled.rawValue)
        bytes.appendList(unsettled, count: .bits16) { bytes, restore in
            bytes.appendLittleEndian(restore.index.rawValue)
            bytes.append(restore.file)
        }
        if shift.distance > 0 {
            bytes.appendLittleEndian(shift.start.rawValue)
            bytes.appendLittleEndian(shift.distance)
        }
        return bytes
    }

    static func decode(_ bytes: [UInt8]) throws(DecodingFault) -> RestoreState {
        var reader = BytesReader(bytes)
        try reader.readVersion(layoutVersion)
        var state = RestoreState()
        let code = try reader.readUInt8()
        guard code <= 4 else { throw .invalid(field: "preparation") }
        if code > 0 {
            let restore = try reader.readRestoreID()
            state.preparation = Preparation(restore: restore, session: try reader.readSession(), hasNewLock: code % 2 == 0)
        }
        if code > 2 { state.preparation?.accessIndex = try reader.readAccessIndex() }
        state.settled = try reader.readIndex("settled")
        for _ in 0..<(try reader.readCount16("unsettled", max: unsettledCountMax)) {
            let index = try reader.readIndex("index")
            guard index > state.unsettled.last?.index ?? state.settled else { throw .invalid(field: "index") }
            state.unsettled.append(Unsettled(index: index, file: try reader.readStoredBody()))
        }
        if reader.remaining >= 16 {
            let (start, distance) = (try reader.readIndex("shift"), try reader.readIndex("shift"))
            guard start > .zero, distance > .zero else { throw .invalid(field: "shift") }
            state.shift = IndexShift(start: start, distance: distance.rawValue)
        }
        try reader.expectEnd()
        return state
    }
}
