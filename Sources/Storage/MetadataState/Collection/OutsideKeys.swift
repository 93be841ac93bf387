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
    func narrowed(to state: UInt64) -> OutsideClaim? {
        guard firstIndex <= state, state <= index else { return nil }
        // Ranges can overlap and share a name, but each needs its own voucher key.
        let name = state == index ? name : "\(name)-\(index.hexadecimal)"
        return OutsideClaim(name: name, lineage: lineage, index: state, holder: holder, isAccepted: isAccepted)
    }

    static func prefix(of lineage: OutsideID) -> String { "\(lineage)/claims/" }

    private var stem: String { "\(index.hexadecimal)-\(holder)-\(name)" }
    var askedKey: String { Self.prefix(of: lineage) + stem + ".asked" }
    var acceptedKey: String { Self.prefix(of: lineage) + stem + ".accepted" }
    /// Registers the claim as a voucher. It stays when the claim is dropped.
    var voucherKey: String { HorizonKey.voucherPrefix(of: lineage) + stem }
    package var keys: [String] { [acceptedKey, askedKey] }
}

extension OutsideClaim {
    init(ownerOf lineage: OutsideID) {
        self.init(name: Self.name(ofCluster: lineage), lineage: lineage, index: 0, holder: lineage)
    }

    init?(key: String, in lineage: OutsideID) {
        let fields = key.dropFirst(Self.prefix(of: lineage).count).split(separator: "-", maxSplits: 2)
        guard fields.count == 3, let index = UInt64(fields[0], radix: 16), let holder = OutsideID(fields[1]),
            let dot = fields[2].lastIndex(of: ".")
        else { return nil }
        self.init(name: String(fields[2][..<dot]), lineage: lineage, index: index, holder: holder)
        guard keys.contains(key) else { return nil }
    }
}

/// Announces that a round may delete the copies that were released up to `index`.
struct HorizonKey: Hashable, Sendable {
    var round: UInt64
    var index: UInt64
    var token: UInt64
    /// Only tells whether the owner is still running.
    var milliseconds: UInt64

    static func prefix(of lineage: OutsideID) -> String { "\(lineage)/horizon/" }
    static func conflict(in lineage: OutsideID) -> String { prefix(of: lineage) + "conflict" }
    static func voucherPrefix(of lineage: OutsideID) -> String { prefix(of: lineage) + "voucher-" }
    /// Sorts after every key that can refuse a claim. It is a voucher key because earlier releases fail on unknown ones.
    static func sentinel(in lineage: OutsideID) -> String { voucherPrefix(of: lineage) + UInt64(0).hexadecimal }
    static func end(of lineage: OutsideID, by adopter: OutsideID) -> String { "\(prefix(of: lineage))ended-\(adopter)" }

    func key(in lineage: OutsideID) -> String {
        Self.prefix(of: lineage) + [round, index, token, milliseconds].map(\.hexadecimal).joined(separator: "-")
    }
}

extension HorizonKey {
    init?(key: String, in lineage: OutsideID) {
        let fields = key.dropFirst(Self.prefix(of: lineage).count).split(separator: "-").compactMap { UInt64($0, radix: 16) }
        guard fields.count == 4 else { return nil }
        self.init(round: fields[0], index: fields[1], token: fields[2], milliseconds: fields[3])
        guard self.key(in: lineage) == key else { return nil }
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
