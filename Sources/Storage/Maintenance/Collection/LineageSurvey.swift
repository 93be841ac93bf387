package import MetadataState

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
    private(set) var runningKeys: [String] = []

    var greatestRound: HorizonKey? { rounds.max { ($0.index, $0.round) < ($1.index, $1.round) } }
    var horizon: UInt64 { greatestRound?.index ?? 0 }
    /// When the owner, or a clone of it, was seen running, by its own clock.
    var runningTimes: [UInt64] {
        rounds.suffix(1).map(\.milliseconds) + runningKeys.compactMap { RunningKey.milliseconds(of: $0, in: lineage) }
    }
    package var hasOwner: Bool { claims.contains { $0.index == 0 } }

    /// Is right even if one answer is wrong. The claims are seen after the voucher keys.
    /// - Parameter known: keys that have been put. A listing without them is empty, short or stale, and is not used.
    static func of(_ lineage: OutsideID, containing known: [String] = []) -> OutsideSteps<LineageSurvey> {
        let (claims, vouchers) = (OutsideClaim.prefix(of: lineage), HorizonKey.voucherPrefix(of: lineage))
        let listing = list(lineage, containing: known, retryCount: 2)
        return listing.then { first in
            listing.then { second in
                // A horizon stays true when its key is gone, but a claim does not.
                let doubtful = first.symmetricDifference(second).filter { $0.hasPrefix(claims) }
                let certain = first.union(second.filter { !$0.hasPrefix(vouchers) }).subtracting(doubtful)
                return StoreSteps.existing(among: doubtful.sorted()).then { parse(certain.union($0), in: lineage) }
            }
        }
    }

    /// Lists the claims and the horizon at once. A horizon key then shows how recent the claims before it are.
    private static func list(_ lineage: OutsideID, containing known: [String], retryCount: Int = 0) -> OutsideSteps<Set<String>>
    {
        StoreSteps.keys(under: "\(lineage)/", after: OutsideClaim.prefix(of: lineage) + "0").then { keys in
            guard let lacking = known.first(where: { !keys.contains($0) }) else { return .done(Set(keys)) }
            if retryCount == 0 { return .refused(.wrongListing(lacking: lacking)) }
            return list(lineage, containing: known, retryCount: retryCount - 1)
        }
    }

    /// These claims and all that were taken since, for deciding what to delete.
    ///
    /// A listing is not atomic, and can miss both a new claim and the one that vouched for it and was then dropped. Each voucher
    /// can spoil only one listing, and so can a wrong answer, so this takes two more than the longest chain of vouchers.
    /// - Parameter known: includes the key that announces the deletion.
    func claimsBeforeDeleting(containing known: [String], found: Set<String> = [], listingCount: Int = 1)
        -> OutsideSteps<[OutsideClaim]>
    {
        let prefix = HorizonKey.voucherPrefix(of: lineage)
        return Self.list(lineage, containing: known).then { keys in
            StoreSteps.keys(under: prefix).then { vouchers in
                let all = found.union(keys).union(vouchers).subtracting([HorizonKey.sentinel(in: lineage)])
                let voucherCount = HorizonKey.longestVoucherChain(among: all, in: lineage)
                guard listingCount >= voucherCount + 2 else {
                    return claimsBeforeDeleting(containing: known, found: all, listingCount: listingCount + 1)
                }
                return Self.parse(all.union(claims.map(\.askedKey)), in: lineage).then { .done($0.claims) }
            }
        }
    }

    /// Every lineage in the store, also those of other clusters.
    package static var all: OutsideSteps<[LineageSurvey]> {
        lineages(after: nil, found: []).then { lineages(after: nil, found: $0) }.then { ids in
            .each(ids.sorted()[...], from: []) { found, id in of(id).then { .done(found + [$0]) } }
        }
    }

    package static func hasBodies(in lineage: OutsideID) -> OutsideSteps<Bool> {
        listsBodies(in: lineage, after: nil).then { $0 ? .done(true) : listsBodies(in: lineage, after: nil) }
    }

    private static func listsBodies(in lineage: OutsideID, after key: String?) -> OutsideSteps<Bool> {
        .list(prefix: OutsideCopy.prefix(of: lineage), after: key) { keys, isLast in
            if keys.contains(where: { OutsideCopy.parse($0, store: "") != nil }) { return .done(true) }
            return isLast ? .done(false) : listsBodies(in: lineage, after: keys.last)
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

    private static func parse(_ keys: Set<String>, in lineage: OutsideID) -> OutsideSteps<LineageSurvey> {
        func folder(_ prefix: String) -> [String] { keys.filter { $0.hasPrefix(prefix) }.sorted() }
        // It could be a later release's way to hold data.
        func unknown(_ key: String) -> OutsideSteps<LineageSurvey> {
            .refused(EngineError(.preconditionFailed, "the outside store has a key that this release does not know: \(key)"))
        }
        var survey = LineageSurvey(lineage: lineage)
        survey.runningKeys = keys.filter { RunningKey.milliseconds(of: $0, in: lineage) != nil }.sorted()
        for key in folder(HorizonKey.prefix(of: lineage)) {
            if let round = HorizonKey(key: key, in: lineage) {
                survey.rounds.append(round)
            } else if key == HorizonKey.conflict(in: lineage) {
                survey.hasConflict = true
            } else if key.starts(with: HorizonKey.voucherPrefix(of: lineage)) {
                if key != HorizonKey.sentinel(in: lineage) { survey.voucherKeys.append(key) }
            } else if let adopter = OutsideID(key.suffix(32)), key == HorizonKey.end(of: lineage, by: adopter) {
                survey.adopters.append(adopter)
            } else {
                return unknown(key)
            }
        }
        for key in folder(OutsideClaim.prefix(of: lineage)) {
            guard var claim = OutsideClaim(key: key, in: lineage) else { return unknown(key) }
            // One key alone may be a put that arrived after the claim was dropped.
            claim.isAccepted = claim.index == 0 || keys.isSuperset(of: claim.keys)
            if survey.claims.last != claim { survey.claims.append(claim) }
        }
        return .done(survey)
    }
}
