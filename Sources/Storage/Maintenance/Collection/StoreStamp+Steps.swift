import Checksum
package import MetadataState

extension StoreStamp {
    static func prefix(of lineage: OutsideID) -> String { "stamps/\(lineage)/" }

    package func key(in lineage: OutsideID) -> String {
        "\(Self.prefix(of: formerLineage ?? lineage))\(number.hexadecimal)-\(token.hexadecimal)"
    }

    private static func number(of key: String) -> UInt64? { UInt64(key.suffix(33).prefix(16), radix: 16) }

    /// A later stamp counts too, because the state that names this one may be behind.
    package func isShown(in lineage: OutsideID) -> OutsideSteps<Bool> {
        let own = key(in: lineage)
        return .exists(own) { exists in
            if exists { return .done(true) }
            return StoreSteps.keys(twiceUnder: Self.prefix(of: formerLineage ?? lineage)).then { keys in
                .done(keys.contains { $0 == own || Self.number(of: $0) ?? 0 > number })
            }
        }
    }

    /// - Parameter isForced: an operator has chosen this bucket, whatever it shows.
    /// - Returns: false if the bucket lacks the current stamp, or another node was faster.
    package static func renew(in store: String, token: UInt64, isForced: Bool = false) -> OutsideSteps<Bool> {
        .read { state throws(MetadataReadError) in
            guard let lineages = try state.outsideState()?.lineages else { return .done(false) }
            let (lineage, current) = (lineages.own, lineages[store: store].stamp)
            let next = StoreStamp(number: (current?.number ?? 0) &+ 1, token: token)
            let change = LineageChange(
                .stamp, OutsideID(high: 0, low: token), index: next.number, store: store, lineage: lineage)
            let noted = isForced ? try state.notedClaims(in: store) : []
            return (current?.isShown(in: lineage) ?? .done(true)).then { isShown in
                guard isShown || isForced else { return .done(false) }
                // The claims that are newer than the copy must not look dropped.
                let keys = (isShown ? [] : noted.map(\.askedKey)) + [next.key(in: lineage)]
                let putting = OutsideSteps<Void>.each(keys[...], from: ()) { _, key in StoreSteps.put(key) }
                // No node could follow a logged stamp that the store has acknowledged but not kept.
                return putting.then { _ in next.isShown(in: lineage) }.then { isKept in
                    if isKept { return .write(.lineage(change)) { .done($0 == 1) } }
                    return .refused(EngineError(.outsideStore, "the outside store \(store) has not kept a new stamp"))
                }
            }
        }
    }

    package func deleteEarlier(in lineage: OutsideID) -> OutsideSteps<Void> {
        // In a versioned bucket, a listing from the start would pass over more and more delete markers.
        let prefix = Self.prefix(of: formerLineage ?? lineage)
        return StoreSteps.keys(under: prefix, after: prefix + (number - min(number, 1000)).hexadecimal).then { keys in
            StoreSteps.delete(keys.filter { Self.number(of: $0) ?? .max < number })
        }
    }
}
