import MetadataState

/// The part of a round that takes this cluster's claims again if someone has dropped them.
extension CollectionRound {
    /// Puts the key only if it is missing, because the round has to get further than this in a full store.
    func renewOwnersClaim(_ survey: LineageSurvey) -> OutsideSteps<Void> {
        survey.shows(OutsideClaim(ownerOf: lineage)).then { StoreSteps.put(ownerKey, unless: $0) }
    }

    /// Renews those on the ancestors, and reports it if that came too late.
    func renewClaims(_ report: Report) -> OutsideSteps<Report> {
        read { (_, record) throws(MetadataReadError) in
            // A range that is accepted stands for the claim on the fork index.
            let claims = record.tailClaims(named: clusterName) + record.ancestorClaims(named: clusterName, holder: lineage)
            let history = record.others.filter(\.isAncestor).map(\.id) + [lineage]
            return .each(claims[...], from: report) { report, claim in
                renew(claim, history: history).then { isInTime in
                    if isInTime || report.isStopped { return .done(report) }
                    var loss = report
                    loss.problem =
                        "this cluster's claim on lineage \(claim.lineage) was dropped or came late, so copies may be gone; scrub the store"
                    return .done(loss)
                }
            }
        }
    }

    private func renew(_ claim: OutsideClaim, history: [OutsideID]) -> OutsideSteps<Bool> {
        LineageSurvey.of(claim.lineage).then { $0.shows(claim) }.then { stands in
            if stands { return .done(true) }
            // A late range is not reported again. Often nothing is gone, and the scrub goes on reporting what is.
            let wasAsked: OutsideSteps<Bool> = claim.isRange ? StoreSteps.exists(claim.askedKey) : .done(false)
            return wasAsked.then { wasAsked in claim.take(history: history).then { .done($0 || wasAsked) } }
        }
    }
}

extension LineageSurvey {
    /// Whether that claim stands, or one of its name that includes it.
    fileprivate func shows(_ needed: OutsideClaim) -> OutsideSteps<Bool> {
        let listed = claims.filter { $0.name == needed.name && $0.isAccepted && $0.includes(needed) }
        return .each(listed[...], from: false) { stands, claim in stands ? .done(true) : claim.stands }
    }
}
