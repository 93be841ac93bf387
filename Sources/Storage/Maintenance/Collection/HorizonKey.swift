import Checksum
import MetadataState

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

    /// An upper bound. A claim on one index vouches only on that index, but ranges vouch for each other across indexes.
    static func longestVoucherChain(among keys: Set<String>, in lineage: OutsideID) -> Int {
        let (prefix, zero) = (voucherPrefix(of: lineage), UInt64(0).hexadecimal)
        let stems = keys.filter { $0.hasPrefix(prefix) }.map { $0.dropFirst(prefix.count) }
        // The index comes first, and then the holder, whose upper half is zero in a range.
        let singles = stems.filter { !$0.dropFirst(zero.count).hasPrefix("-" + zero) }
        let mostOnOneIndex = Dictionary(grouping: singles) { $0.prefix(zero.count) }.values.map(\.count).max() ?? 0
        return mostOnOneIndex + stems.count - singles.count
    }
}

extension OutsideClaim {
    /// Registers the claim as a voucher. It stays when the claim is dropped.
    var voucherKey: String { HorizonKey.voucherPrefix(of: lineage) + stem }
}

extension CollectionRecord {
    func accounts(for key: HorizonKey) -> Bool { accounts(forRound: key.round, upTo: key.index, token: key.token) }
}
