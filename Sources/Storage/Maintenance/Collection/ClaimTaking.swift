package import MetadataState

/// Claims a state in its lineage and in each ancestor. It needs the store only, so it works without a running engine.
package struct ClaimTaking: Sendable {
    package let name: String
    private let lineages: OutsideLineages
    private let index: UInt64
    private let successor: OutsideID?
    /// For a promotion: an index that the old cluster is known to have committed. Its later entries may differ from ours.
    private var committed: UInt64?

    /// - Parameter name: must never be used again.
    package init(backup name: String, of lineages: OutsideLineages, at index: UInt64) {
        (self.name, self.lineages, self.index, successor) = (name, lineages, index, nil)
    }

    /// - Parameter lineages: as they are in the snapshot file, before the fork.
    package init(restoringAs successor: OutsideID, of lineages: OutsideLineages, at index: UInt64) {
        name = OutsideClaim.name(ofCluster: successor)
        (self.lineages, self.index, self.successor) = (lineages, index, successor)
    }

    package init(promotingTo successor: OutsideID, of lineages: OutsideLineages, at index: UInt64, committed: UInt64) {
        self.init(restoringAs: successor, of: lineages, at: index)
        self.committed = committed
    }

    /// In the state's own lineage.
    package var claim: OutsideClaim {
        OutsideClaim(name: name, lineage: lineages.own, index: index, holder: successor ?? lineages.own)
    }

    /// - Returns: false if copies of the state may have been deleted. The claim is removed from this store then.
    package func steps(in store: String) -> OutsideSteps<Bool> {
        let own = lineages.own
        let record = lineages[store: store]
        let first = committed.map { max($0, record.horizon) } ?? index
        // A release without ranges reads only a range's end, so its start gets a claim too.
        let start = first < index ? [OutsideClaim(name: name, lineage: own, index: first, holder: claim.holder)] : []
        let ancestors = record.ancestorClaims(named: name, holder: claim.holder)
        let tails = record.tailClaims(named: name)
        let history = ancestors.map(\.lineage) + [own]
        // A range does not name its holder. Ranges come last, so that a claimant who crashes leaves one that does.
        let tail = { @Sendable (claim: OutsideClaim) in tails.first { $0.lineage == claim.lineage } }
        let claims =
            ancestors.filter { tail($0) == nil } + [claim.reachingBack(to: first)] + start
            + ancestors.filter { tail($0) != nil }
        // A cluster made from the backup must see that the lineage has an owner, even before the owner's first round.
        let owning = StoreSteps.put(OutsideClaim(ownerOf: own).askedKey, unless: successor != nil)
        let taking = OutsideSteps<Bool>.each(claims[...], from: true) { isWhole, claim in
            isWhole ? take(claim, tail: tail(claim), history: history) : .done(false)
        }
        return requireCollectorsBucket(store).then { _ in owning }.then { _ in taking }.then { isWhole in
            StoreSteps.delete(isWhole ? [] : (claims + tails).flatMap(\.keys)).then { _ in .done(isWhole) }
        }
    }

    /// A late range holds what is left, and often nothing is gone, so the claim on the fork index decides then. A round may
    /// still be deleting in that range, so a restore has to copy the bodies instead.
    private func take(_ claim: OutsideClaim, tail: OutsideClaim?, history: [OutsideID]) -> OutsideSteps<Bool> {
        guard let tail else { return claim.take(history: history) }
        let isRestore = successor != nil && committed == nil
        return tail.take(history: history).then { isInTime in
            isInTime || isRestore ? .done(isInTime) : claim.take(history: history)
        }
    }

    /// No round would see a claim in a copy of the bucket. A restored cluster may well go on in one.
    private func requireCollectorsBucket(_ store: String) -> OutsideSteps<Void> {
        guard successor == nil || committed != nil, let stamp = lineages[store: store].stamp else { return .done(()) }
        let error = EngineError(.outsideStore, "the outside store \(store) is an outdated copy of the cluster's bucket")
        return stamp.isShown(in: lineages.own).then { $0 ? .done(()) : .refused(error) }
    }
}

extension CollectionRecord {
    func ancestorClaims(named name: String, holder: OutsideID) -> [OutsideClaim] {
        others.filter(\.isAncestor).map { $0.claim(named: name, holder: holder) }
    }

    func tailClaims(named name: String) -> [OutsideClaim] { others.compactMap { $0.tailClaim(named: name) } }
}

extension OtherLineage {
    func claim(named name: String, holder: OutsideID) -> OutsideClaim {
        OutsideClaim(name: name, lineage: id, index: forkIndex, holder: holder)
    }

    /// Includes the fork index. A claim on that index alone would look like a clone's to an owner whose log is shorter.
    func tailClaim(named name: String) -> OutsideClaim? {
        tail.map { OutsideClaim(name: name, lineage: id, index: $0.upperBound, holder: id).reachingBack(to: $0.lowerBound) }
    }
}

extension OutsideClaim {
    /// Writes before it reads, as a round does, so that one of the two sees the other.
    /// - Parameter history: the lineages of the claimed state, oldest first.
    func take(history: [OutsideID]) -> OutsideSteps<Bool> {
        .put(askedKey) { .put(HorizonKey.sentinel(in: lineage)) { accept(heirs: history.drop { $0 != lineage }) } }
    }

    /// - Parameters:
    ///   - registered: the voucher keys that this claimant has put.
    ///   - dropped: claims that listings show, although they are gone.
    private func accept(heirs: ArraySlice<OutsideID>, registered: [String] = [], dropped: [OutsideClaim] = [])
        -> OutsideSteps<Bool>
    {
        LineageSurvey.of(lineage, containing: [askedKey, HorizonKey.sentinel(in: lineage)]).then { survey in
            // An adopter that the state descends from obeys the claim that we take in the adopter's own lineage. Any other adopter
            // disregards the claims of its own descendants here, so those prove nothing.
            let isObeyed = survey.adopters.allSatisfy { heirs.contains($0) }
            let accepted: OutsideSteps<Bool> = .put(acceptedKey) { .done(true) }
            if isObeyed && survey.horizon <= firstIndex { return accepted }
            let vouchers = survey.claims.filter {
                // A range has no holder, but a cluster's claim is named after it.
                let isHeir = heirs.contains(Self.cluster(named: $0.name) ?? $0.holder)
                return $0.firstIndex <= firstIndex && $0.isAccepted && (isObeyed || isHeir) && !dropped.contains($0)
            }.compactMap { claim in claim.narrowed(to: index).map { (claim: claim, key: $0.voucherKey) } }
            // A voucher must be seen after it was registered.
            let known = Set(survey.voucherKeys + registered)
            if let voucher = vouchers.first(where: { known.contains($0.key) })?.claim {
                return voucher.stands.then {
                    $0 ? accepted : accept(heirs: heirs, registered: registered, dropped: dropped + [voucher])
                }
            }
            // A cluster's claim outlasts those of its backups, so one key serves them all.
            let lasting = vouchers.first { Self.cluster(named: $0.claim.name) != nil }
            guard let key = (lasting ?? vouchers.first)?.key else { return .done(false) }
            return .put(key) { accept(heirs: heirs, registered: registered + [key], dropped: dropped) }
        }
    }

    /// Reads the keys, because Garage lists deleted ones for as long as a replica lags. One 404 may be wrong.
    var stands: OutsideSteps<Bool> {
        // An owner's claim has only one key.
        .each((index == 0 ? [askedKey] : keys)[...], from: true) { stands, key in
            stands ? StoreSteps.exists(key).then { $0 ? .done(true) : StoreSteps.exists(key) } : .done(false)
        }
    }

    /// Drops the claim in every lineage of a store. - Returns: in how many it was.
    package static func drop(_ name: String) -> OutsideSteps<Int> {
        LineageSurvey.all.then { surveys in
            let claims = surveys.flatMap(\.claims).filter { $0.name == name }
            return StoreSteps.delete(claims.flatMap(\.keys)).then { _ in .done(claims.count) }
        }
    }
}
