import Checksum

/// Says in a store that a state is still needed. All that it says is in its keys, so a listing reads it.
package struct OutsideClaim: Hashable, Sendable {
    private static let clusterPrefix = "cluster-"

    package var name: String
    package var lineage: OutsideID
    /// In the log of `lineage`. 0: the claim of the lineage's owner, which holds no copies but prevents an adoption.
    package var index: UInt64
    /// The lineage of the state that is needed: `lineage` itself, or a descendant.
    package var holder: OutsideID
    /// Whoever took it has found the state to be whole.
    package var isAccepted = false

    package init(name: String, lineage: OutsideID, index: UInt64, holder: OutsideID, isAccepted: Bool = false) {
        (self.name, self.lineage, self.index, self.holder, self.isAccepted) = (name, lineage, index, holder, isAccepted)
    }

    package static func name(ofCluster lineage: OutsideID) -> String { clusterPrefix + lineage.description }

    package static func cluster(named name: String) -> OutsideID? {
        name.starts(with: clusterPrefix) ? OutsideID(name.dropFirst(clusterPrefix.count)) : nil
    }

    /// Whether the claimed state names a copy that the owner of `lineage` has released.
    package func holds(_ record: CopyRecord) -> Bool {
        // An inherited copy was born in another log, before every state of this lineage.
        let birth = record.copy.lineage == lineage ? record.copy.birth : 1
        return record.isWhole && birth <= index && firstIndex < record.release
    }

    /// The claim on one of its states, or nil if it does not cover that state.
    package func narrowed(to state: UInt64) -> OutsideClaim? {
        guard firstIndex <= state, state <= index else { return nil }
        // Ranges can overlap and share a name, but each needs its own voucher key.
        let name = state == index ? name : "\(name)-\(index.hexadecimal)"
        return OutsideClaim(name: name, lineage: lineage, index: state, holder: holder, isAccepted: isAccepted)
    }

    package static func prefix(of lineage: OutsideID) -> String { "\(lineage)/claims/" }

    package var stem: String { "\(index.hexadecimal)-\(holder)-\(name)" }
    package var askedKey: String { Self.prefix(of: lineage) + stem + ".asked" }
    package var acceptedKey: String { Self.prefix(of: lineage) + stem + ".accepted" }
    package var keys: [String] { [acceptedKey, askedKey] }
}

extension OutsideClaim {
    package init(ownerOf lineage: OutsideID) {
        self.init(name: Self.name(ofCluster: lineage), lineage: lineage, index: 0, holder: lineage)
    }

    package init?(key: String, in lineage: OutsideID) {
        let fields = key.dropFirst(Self.prefix(of: lineage).count).split(separator: "-", maxSplits: 2)
        guard fields.count == 3, let index = UInt64(fields[0], radix: 16), let holder = OutsideID(fields[1]),
            let dot = fields[2].lastIndex(of: ".")
        else { return nil }
        self.init(name: String(fields[2][..<dot]), lineage: lineage, index: index, holder: holder)
        guard keys.contains(key) else { return nil }
    }
}

/// The record does not say whether the claim is accepted.
extension OutsideClaim: FieldRecord {
    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(name)
        lineage.append(to: &bytes)
        bytes.appendLittleEndian(index)
        holder.append(to: &bytes)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        try self.init(
            name: reader.readText(bytes), lineage: OutsideID(&reader, bytes), index: reader.readUInt64(bytes),
            holder: OutsideID(&reader, bytes))
    }
}
