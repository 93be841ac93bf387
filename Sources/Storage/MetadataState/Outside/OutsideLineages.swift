/// What a state knows about its own lineage and the others in its outside stores (docs/internals/outside-stores.md).
package struct OutsideLineages: FieldRecord {
    package private(set) var own: OutsideID
    private var stores: [CollectionRecord] = []

    package init(own: OutsideID) { self.own = own }

    package subscript(store name: String) -> CollectionRecord {
        get { stores.first { $0.store == name } ?? CollectionRecord(store: name) }
        set { stores = (stores.filter { $0.store != name } + [newValue]).sorted { $0.store < $1.store } }
    }

    /// Begins a new lineage for a restored state. Adoptions are not inherited, because the adopter may still be running.
    /// - Parameters:
    ///   - index: the index of the state in the lineage that it leaves.
    ///   - names: the stores in which it has live copies, and has therefore taken a claim.
    ///   - tail: from the last entry that is known to be committed to the last that the state has applied.
    package mutating func fork(
        to lineage: OutsideID, at index: UInt64, stores names: [String], tail: ClosedRange<UInt64>? = nil
    ) {
        stores = names.sorted().map { name in
            let record = self[store: name]
            let older = record.others.filter(\.isAncestor).map { OtherLineage($0.id, forkIndex: $0.forkIndex, tail: $0.tail) }
            // A horizon is committed too.
            let doubtful = tail?.clamped(to: record.horizon ... .max)
            return CollectionRecord(store: name, others: older + [OtherLineage(own, forkIndex: index, tail: doubtful)])
        }
        own = lineage
    }

    /// After `fork` in a running cluster: adopts the lineage of the replaced state, and all that it had adopted.
    package mutating func succeed(_ replaced: OutsideLineages, stores names: [String], isSoleOwner: Bool = true) {
        for name in names {
            for other in replaced[store: name].others where other.phase != .inherited {
                self[store: name].adopt(other.id, finalRound: other.finalRound)
            }
            self[store: name].adopt(replaced.own, finalRound: isSoleOwner ? replaced[store: name].roundCount : nil)
            self[store: name].inheritOwedClaims(of: replaced[store: name])
            // The nodes keep their buckets, so one that has a copy must not get to make the first stamp.
            guard var stamp = replaced[store: name].stamp else { continue }
            stamp.formerLineage = stamp.formerLineage ?? replaced.own
            self[store: name].stamp = stamp
        }
    }

    /// Goes on in a new lineage and adopts the old one. A clone or a superseded site may still be using that, so its owner's claim is
    /// left to the operator.
    package mutating func leave(for next: OutsideID, at index: UInt64, stores names: [String], tail: ClosedRange<UInt64>? = nil)
    {
        let left = self
        fork(to: next, at: index, stores: names, tail: tail)
        succeed(left, stores: names, isSoleOwner: false)
    }

    /// - Returns: false if the change is outdated. Nothing has changed then.
    package mutating func apply(_ change: LineageChange, at index: UInt64, milliseconds: UInt64, stores names: [String]) -> Bool
    {
        guard change.lineage == own, names.contains(change.store) else { return false }
        guard change.other != own || change.kind == .settleClaim else { return false }
        var record = self[store: change.store]
        switch (change.kind, change.other) {
        case (.round, let token):
            guard change.index < index else { return false }
            record.beginRound(token: token.low, horizon: change.index, at: index, milliseconds: milliseconds)
        case (.adopt, let other): record.adopt(other, finalRound: nil)
        case (.swept, let other):
            guard let place = record.others.firstIndex(where: { $0.id == other && $0.phase == .adopted }) else { return false }
            record.others[place].phase = .swept
        case (.forget, let other): record.others.removeAll { $0.id == other && $0.adoptionIndex == change.index }
        case (.confirmDeletion, _): record.confirmedRound = record.roundCount &+ 1
        case (.askForStamp, _): record.isStampWanted = true
        case (.stamp, let token):
            guard change.index == (record.stamp?.number ?? 0) &+ 1 else { return false }
            (record.stamp, record.isStampWanted) = (StoreStamp(number: change.index, token: token.low), false)
        case (.settleClaim, let other): record.owedClaims.removeAll { $0.lineage == other && $0.index == change.index }
        case (.fork, let next):
            leave(for: next, at: change.index, stores: names)
            return true
        }
        self[store: change.store] = record
        return true
    }

    package func append(to bytes: inout [UInt8]) {
        own.append(to: &bytes)
        bytes.appendList(stores)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        own = try OutsideID(&reader, bytes)
        stores = try reader.readList(bytes)
    }
}

/// The collector's progress in one outside store.
package struct CollectionRecord: FieldRecord {
    /// Only a key that was put very late can be older, because each round lists the horizon before it begins.
    private static let tokenCountMax = 8
    /// In the number of tokens: the fields of cluster version 14 follow them.
    private static let extendedFlag: UInt8 = 0x80
    private static let owingFlag: UInt8 = 0x40

    package var store: String
    /// Oldest ancestor first. Only restores and `adopt` add to it.
    package var others: [OtherLineage]
    package private(set) var horizon: UInt64 = 0
    package private(set) var roundCount: UInt64 = 0
    /// The random numbers of the latest rounds, newest first.
    private var tokens: [UInt64] = []
    /// The round that may exceed the `DeletionLimit`, or 0.
    package fileprivate(set) var confirmedRound: UInt64 = 0
    package fileprivate(set) var stamp: StoreStamp?
    /// A node has started since that stamp was made.
    package fileprivate(set) var isStampWanted = false
    /// Claims on behalf of other clusters that are not in the store yet.
    package internal(set) var owedClaims: [OutsideClaim] = []

    init(store: String, others: [OtherLineage] = []) { (self.store, self.others) = (store, others) }

    package func round(of token: UInt64) -> UInt64? { tokens.firstIndex(of: token).map { roundCount &- UInt64($0) } }

    /// Whether a round that a store shows can be part of this state's history.
    package func accounts(forRound number: UInt64, upTo index: UInt64, token: UInt64) -> Bool {
        guard number <= roundCount, index <= horizon else { return false }
        return roundCount - number >= UInt64(tokens.count) || round(of: token) == number
    }

    fileprivate mutating func beginRound(token: UInt64, horizon: UInt64, at index: UInt64, milliseconds: UInt64) {
        self.horizon = max(self.horizon, horizon)
        roundCount &+= 1
        tokens = [token] + tokens.prefix(Self.tokenCountMax - 1)
        for place in others.indices where others[place].phase == .adopted && others[place].adoptionIndex == 0 {
            (others[place].adoptionIndex, others[place].adoptionMilliseconds) = (index, milliseconds)
        }
    }

    fileprivate mutating func adopt(_ id: OutsideID, finalRound: UInt64?) {
        let place = others.firstIndex { $0.id == id } ?? others.count
        if place == others.count { others.append(OtherLineage(id, forkIndex: 0)) }
        others[place].phase = .adopted
        if let finalRound { others[place].finalRound = finalRound }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(store)
        bytes.appendList(others)
        bytes.appendLittleEndian(horizon)
        bytes.appendLittleEndian(roundCount)
        let isExtended = confirmedRound > 0 || stamp != nil || isStampWanted
        let owing: UInt8 = owedClaims.isEmpty ? 0 : Self.owingFlag
        bytes.append(UInt8(tokens.count) | (isExtended ? Self.extendedFlag : 0) | owing)
        for token in tokens { bytes.appendLittleEndian(token) }
        if owing != 0 { bytes.appendList(owedClaims) }
        guard isExtended else { return }
        for number in [confirmedRound, stamp?.number ?? 0, stamp?.token ?? 0] { bytes.appendLittleEndian(number) }
        bytes.appendOptional(stamp?.formerLineage)
        bytes.appendFlag(isStampWanted)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        store = try reader.readText(bytes)
        others = try reader.readList(bytes)
        horizon = try reader.readUInt64(bytes)
        roundCount = try reader.readUInt64(bytes)
        let count = try reader.readUInt8(bytes)
        for _ in 0..<(count & ~(Self.extendedFlag | Self.owingFlag)) { tokens.append(try reader.readUInt64(bytes)) }
        if count & Self.owingFlag != 0 { owedClaims = try reader.readList(bytes) }
        guard count & Self.extendedFlag != 0 else { return }
        confirmedRound = try reader.readUInt64(bytes)
        var stored = try StoreStamp(number: reader.readUInt64(bytes), token: reader.readUInt64(bytes))
        if try reader.readFlag(bytes) { stored.formerLineage = try OutsideID(&reader, bytes) }
        stamp = stored.number == 0 ? nil : stored
        isStampWanted = try reader.readFlag(bytes)
    }
}

/// A lineage that the state descends from, has adopted, or both.
package struct OtherLineage: FieldRecord {
    package enum Phase: UInt8, Sendable {
        /// We delete nothing there.
        case inherited = 0
        case adopted = 1
        /// Adopted, and the keys without a record are gone.
        case swept = 2
    }

    /// In the phase: the tail follows the other fields.
    private static let tailFlag: UInt8 = 0x80

    package var id: OutsideID
    /// Where our history left it, as an index of its own log. 0: it is not an ancestor.
    package var forkIndex: UInt64
    /// If our history has entries that its log may lack: the last state that we share with it is one of these.
    package let tail: ClosedRange<UInt64>?
    package var phase = Phase.inherited
    /// If this cluster owned it until a restore: our last round there. A later one is the work of a clone.
    package var finalRound: UInt64?
    /// Of the first round after the adoption, and 0 until then.
    package var adoptionIndex: UInt64 = 0
    package var adoptionMilliseconds: UInt64 = 0

    package init(_ id: OutsideID, forkIndex: UInt64, tail: ClosedRange<UInt64>? = nil) {
        (self.id, self.forkIndex) = (id, forkIndex)
        self.tail = tail?.lowerBound == tail?.upperBound ? nil : tail
    }

    package var isAncestor: Bool { forkIndex > 0 }

    package func append(to bytes: inout [UInt8]) {
        id.append(to: &bytes)
        bytes.appendLittleEndian(forkIndex)
        bytes.append(phase.rawValue | (tail == nil ? 0 : Self.tailFlag))
        bytes.appendOptional(finalRound)
        bytes.appendLittleEndian(adoptionIndex)
        bytes.appendLittleEndian(adoptionMilliseconds)
        guard let tail else { return }
        for index in [tail.lowerBound, tail.upperBound] { bytes.appendLittleEndian(index) }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        id = try OutsideID(&reader, bytes)
        forkIndex = try reader.readUInt64(bytes)
        let code = try reader.readUInt8(bytes)
        guard let phase = Phase(rawValue: code & ~Self.tailFlag) else { throw RecordDamage(reader.record, "a code is unknown") }
        self.phase = phase
        finalRound = try reader.readNumber(bytes)
        adoptionIndex = try reader.readUInt64(bytes)
        adoptionMilliseconds = try reader.readUInt64(bytes)
        guard code & Self.tailFlag != 0 else {
            tail = nil
            return
        }
        let (first, last) = try (reader.readUInt64(bytes), reader.readUInt64(bytes))
        guard first < last else { throw RecordDamage(reader.record, "a lineage's tail is empty") }
        tail = first...last
    }
}

/// A log entry's change to `OutsideLineages`.
package struct LineageChange: FieldRecord {
    package enum Kind: UInt8, Sendable {
        /// Begins a round with the horizon `index`. The low half of `other` is its token.
        case round = 0
        case adopt = 1
        case swept = 2
        /// Removes `other` from the record, if `index` is still its adoption index.
        case forget = 3
        /// Leaves the lineage at `index` for the new one `other`, in all stores.
        case fork = 4
        case confirmDeletion = 5
        case askForStamp = 6
        /// Logs the stamp with the number `index`. The low half of `other` is its token.
        case stamp = 7
        /// The claim on `index` in lineage `other` is no longer owed.
        case settleClaim = 8
    }

    package var kind: Kind
    package var store: String
    /// The proposer's own lineage. A restore outdates the change.
    package var lineage: OutsideID
    package var other: OutsideID
    package var index: UInt64

    package init(
        _ kind: Kind, _ other: OutsideID = OutsideID(high: 0, low: 0), index: UInt64 = 0, store: String, lineage: OutsideID
    ) {
        (self.kind, self.store, self.lineage, self.other, self.index) = (kind, store, lineage, other, index)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(kind.rawValue)
        bytes.appendField(store)
        lineage.append(to: &bytes)
        other.append(to: &bytes)
        bytes.appendLittleEndian(index)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        kind = try reader.readCode(bytes)
        store = try reader.readText(bytes)
        lineage = try OutsideID(&reader, bytes)
        other = try OutsideID(&reader, bytes)
        index = try reader.readUInt64(bytes)
    }
}
