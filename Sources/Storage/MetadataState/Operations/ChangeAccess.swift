/// Changes access records, all or none. Fails with `.limitExceeded` beyond `AccessLimits`.
package struct ChangeAccess: Hashable, Sendable {
    /// The version of the records that the changes were made for. Where they have another by now, it fails with `.accessChanged`.
    package var expected: CommitPosition?
    /// At most `AccessLimits.changeCountMax`, each of another record.
    package var changes: [AccessChange]
    /// If set, `expected` is the version of this account's scope, and other accounts' records cannot be changed.
    package var owner: AccessOwner?
    /// Appends the values to the stored ones, whatever version the records have. Needs an owner.
    package var appends = false
    /// It travels as the operation's (`MetadataOperation.cause`).
    package var cause: ChangeCause?
    package var priority = SpacePriority.ordinary

    package init(expected: CommitPosition?, changes: [AccessChange], owner: AccessOwner? = nil) {
        self.owner = owner
        self.expected = expected
        self.changes = changes
    }
}

extension ChangeAccess: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .changeAccess(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        let byteCount = changes.reduce(0) { $0 + $1.key.utf8.count + ($1.value?.count ?? 0) }
        return OperationTraits(.changeAccess, body: nil, extraByteCount: byteCount, priority: priority)
    }

    func encode(to encoder: inout OperationEncoder) {
        let flags: UInt8 = (expected == nil ? 0 : 1) | (owner == nil ? 0 : 2)
        encoder.writeInteger(appends ? flags | 4 : flags)
        if let expected { encoder.write(expected) }
        if let owner { encoder.writeInteger(owner.rawValue) }
        encoder.writeInteger(UInt32(changes.count))
        for change in changes {
            encoder.write(change.key)
            encoder.write(change.value != nil)
            if let value = change.value { encoder.write(value.span) }
        }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        let flags = try decoder.readUInt8()
        guard flags < 4 || flags == 6 else { throw DecodingError("a change of access records has unknown flags") }
        self.init(expected: nil, changes: [])
        appends = flags & 4 != 0
        if flags & 1 != 0 { expected = try decoder.readPosition() }
        if flags & 2 != 0 { owner = AccessOwner(rawValue: try decoder.readUInt64()) }
        for _ in 0..<(try decoder.readCount(elementByteCountMin: 5)) {
            try changes.append(AccessChange(key: decoder.readText(), value: decoder.readPresence() ? decoder.readBytes() : nil))
        }
    }
}
