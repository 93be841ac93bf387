/// What a store says about one lineage: its horizon and its claims.
package struct LineageSurvey: Sendable {
    package let lineage: OutsideID
    package private(set) var claims: [OutsideClaim] = []
    /// Those that have announced that they delete here.
    package private(set) var adopters: [OutsideID] = []
    /// Oldest first.
    private(set) var rounds: [HorizonKey] = []
    private(set) var hasConflict = false
    private(set) var voucherKeys: [String] = []

    var horizon: UInt64 { rounds.map(\.index).max() ?? 0 }
    package var hasOwner: Bool { claims.contains { $0.index == 0 } }

    static func of(_ lineage: OutsideID) -> OutsideSteps<LineageSurvey> {
        StoreSteps.keys(under: HorizonKey.prefix(of: lineage)).then { horizon in
            StoreSteps.keys(under: OutsideClaim.prefix(of: lineage)).then { parse(horizon, Set($0), in: lineage) }
        }
    }

    /// The claims, for deciding what to delete. A listing is not atomic, and can miss both a new claim and the one that vouched
    /// for it and was then dropped. Each voucher can spoil only one listing, so this takes more than any index has vouchers.
    static func claimsBeforeDeleting(in lineage: OutsideID, found: Set<String> = [], listingCount: Int = 1)
        -> OutsideSteps<[OutsideClaim]>
    {
        let prefix = HorizonKey.voucherPrefix(of: lineage)
        return StoreSteps.keys(under: OutsideClaim.prefix(of: lineage)).then { claims in
            StoreSteps.keys(under: prefix).then { vouchers in
                let all = found.union(claims)
                let byIndex = Dictionary(grouping: vouchers) { $0.dropFirst(prefix.count).prefix(16) }
                guard byIndex.values.allSatisfy({ $0.count < listingCount }) else {
                    return claimsBeforeDeleting(in: lineage, found: all, listingCount: listingCount + 1)
                }
                return parse([], all, in: lineage).then { .done($0.claims) }
            }
        }
    }

    /// Every lineage in the store, also those of other clusters.
    package static var all: OutsideSteps<[LineageSurvey]> {
        lineages(after: nil, found: []).then { ids in
            .each(ids.sorted()[...], from: []) { found, id in of(id).then { .done(found + [$0]) } }
        }
    }

    package static func hasBodies(in lineage: OutsideID, after key: String? = nil) -> OutsideSteps<Bool> {
        .list(prefix: OutsideCopy.prefix(of: lineage), after: key) { keys, isLast in
            if keys.contains(where: { OutsideCopy.parse($0, store: "") != nil }) { return .done(true) }
            return isLast ? .done(false) : hasBodies(in: lineage, after: keys.last)
        }
    }

    private static func lineages(after key: String?, found: Set<OutsideID>) -> OutsideSteps<Set<OutsideID>> {
        .list(prefix: "", after: key) { keys, isLast in
            let all = found.union(keys.compactMap { key in OutsideID(key.prefix { $0 != "/" }) })
            guard !isLast, let last = keys.last else { return .done(all) }
            // "0" follows "/", so this skips the rest of the folder.
            let next = last.firstIndex(of: "/").map { String(last[..<$0]) + "0" }
            return lineages(after: next ?? last, found: all)
        }
    }

    private static func parse(_ horizon: [String], _ claims: Set<String>, in lineage: OutsideID) -> OutsideSteps<LineageSurvey>
    {
        // It could be a later release's way to hold data.
        func unknown(_ key: String) -> OutsideSteps<LineageSurvey> {
            .refused(EngineError(.preconditionFailed, "the outside store has a key that this release does not know: \(key)"))
        }
        var survey = LineageSurvey(lineage: lineage)
        for key in horizon {
            if let round = HorizonKey(key: key, in: lineage) {
                survey.rounds.append(round)
            } else if key == HorizonKey.conflict(in: lineage) {
                survey.hasConflict = true
            } else if key.starts(with: HorizonKey.voucherPrefix(of: lineage)) {
                survey.voucherKeys.append(key)
            } else if let adopter = OutsideID(key.suffix(32)), key == HorizonKey.end(of: lineage, by: adopter) {
                survey.adopters.append(adopter)
            } else {
                return unknown(key)
            }
        }
        for key in claims.sorted() {
            guard var claim = OutsideClaim(key: key, in: lineage) else { return unknown(key) }
            // One key alone may be a put that arrived after the claim was dropped.
            claim.isAccepted = claim.index == 0 || claims.isSuperset(of: claim.keys)
            if survey.claims.last != claim { survey.claims.append(claim) }
        }
        return .done(survey)
    }
}
