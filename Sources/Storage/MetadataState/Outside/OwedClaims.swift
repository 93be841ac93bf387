/// A cluster that has lost a decision may never have been able to write its claim, so the winner takes one for it. The decision's
/// entry records that claim as owed, which protects the copies until a round has put it.
extension OutsideClaim {
    private static let abandonedPrefix = "abandoned-"

    /// Claims every state in a range, because the winner may not know where the other clusters left its log.
    init(abandonedBy winner: OutsideID, from first: UInt64, to last: UInt64) {
        let name = Self.abandonedPrefix + winner.description
        self.init(name: name, lineage: winner, index: last, holder: OutsideID(high: 0, low: first))
    }

    /// Of the earliest state that is claimed. A range has no single holder, so it uses that field.
    package var firstIndex: UInt64 { holder.high == 0 && Self.cluster(named: name) != holder ? holder.low : index }

    package var isForAbandoned: Bool { name.starts(with: Self.abandonedPrefix) }
    package var isRange: Bool { firstIndex < index }

    package func includes(_ other: OutsideClaim) -> Bool { firstIndex <= other.firstIndex && other.index <= index }

    /// The owner's log must have got this far. A promoted cluster's range may end in entries that were never committed.
    package var committedIndex: UInt64 { isForAbandoned ? index : firstIndex }

    /// The same claim, extended to the earlier states from that one on.
    package func reachingBack(to first: UInt64) -> OutsideClaim {
        first < index ? OutsideClaim(name: name, lineage: lineage, index: index, holder: OutsideID(high: 0, low: first)) : self
    }

    /// A range stands for a log that ends differently from the owner's, and may complete a copy that the owner has given up.
    package func holdsUnfinished(_ record: CopyRecord) -> Bool {
        isRange && record.copy.lineage == lineage && record.copy.birth <= index && firstIndex < record.release
    }

    /// The same claim with an empty range. It stops an adopter, but holds nothing and vouches for nothing.
    package func preventingAdoption(of other: OutsideID) -> OutsideClaim {
        OutsideClaim(name: name, lineage: other, index: 1, holder: OutsideID(high: 0, low: .max))
    }

    package var onlyPreventsAdoption: Bool { firstIndex > index }
}

extension [OutsideClaim] {
    /// For operators, to whom a late range would make a complete backup look unfinished.
    package var withoutLateRanges: [OutsideClaim] {
        filter { claim in
            claim.isAccepted || !claim.isRange
                || !contains { $0.name == claim.name && $0.lineage == claim.lineage && !$0.isRange }
        }
    }
}

extension OutsideLineages {
    /// For a decision that keeps this cluster. The horizon never passes a member, so a promoted one has left at or after it.
    package mutating func claimForAbandoned(upTo index: UInt64, stores names: [String]) {
        for name in names {
            let record = self[store: name]
            let claim = OutsideClaim(abandonedBy: own, from: record.horizon, to: index)
            // Another cluster may name copies there of which we have no record.
            let adopted = record.others.filter { $0.phase != .inherited }
            self[store: name].owe([claim] + adopted.map { claim.preventingAdoption(of: $0.id) })
        }
    }

    /// Before a promotion leaves the lineage. Only a logged round proves that its owner has a claim.
    package mutating func claimForOwner(stores names: [String]) {
        for name in names where self[store: name].roundCount == 0 { self[store: name].owe([OutsideClaim(ownerOf: own)]) }
    }
}

extension CollectionRecord {
    mutating func owe(_ claims: [OutsideClaim]) {
        for claim in claims {
            // A settlement names only these two fields, and one claim is enough to prevent an adoption.
            owedClaims.removeAll { $0.lineage == claim.lineage && $0.index == claim.index }
            owedClaims.append(claim)
        }
    }

    /// A successor cannot vouch for a range, because the former owner may have gone on deleting.
    mutating func inheritOwedClaims(of replaced: CollectionRecord) {
        owe(replaced.owedClaims.map { $0.index == 0 ? $0 : $0.preventingAdoption(of: $0.lineage) })
    }
}
