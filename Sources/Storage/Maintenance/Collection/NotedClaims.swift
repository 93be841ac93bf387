package import MetadataState

/// The state notes each claim that a round has seen, so that every later leader misses it in a listing that leaves it out.
extension LineageSurvey {
    /// Fails if the listings lack a noted claim that can still be read.
    static func of(_ lineage: OutsideID, expecting noted: [OutsideClaim]) -> OutsideSteps<LineageSurvey> {
        of(lineage).then { survey in
            let vanished = noted.filter { $0.lineage == lineage }.without(survey.claims)
            return StoreSteps.existing(among: vanished.flatMap(\.keys)).then { hidden in
                if let key = hidden.first { return .refused(.wrongListing(lacking: key)) }
                return .done(survey)
            }
        }
    }

    /// The claims whose copies must all be in the store. A noted one may have been put back without its second key.
    package static func standingClaims(on lineage: OutsideID, in store: String) -> OutsideSteps<[OutsideClaim]> {
        .read { state throws(MetadataReadError) in
            let noted = try state.notedClaims(in: store)
            let keys = Set(noted.map(\.askedKey))
            return of(lineage, expecting: noted).then {
                .done($0.claims.filter { $0.isAccepted || keys.contains($0.askedKey) })
            }
        }
    }
}

extension CollectionRound {
    /// Surveys a lineage in which the round may delete, and brings the notes up to date.
    func surveyAndNote(_ id: OutsideID) -> OutsideSteps<LineageSurvey> {
        read { (state, record) throws(MetadataReadError) in
            let noted = try state.notedClaims(in: store)
            let elsewhere = Set(record.others.map(\.id) + [lineage]).subtracting([id])
            return LineageSurvey.of(id, expecting: noted).then { survey in
                let gone = noted.filter { !elsewhere.contains($0.lineage) }.without(survey.claims)
                return read { (state, record) throws(MetadataReadError) in
                    // The entries would carry the log past a claim that reveals a rollback.
                    if id == lineage, reasonToStop(survey, record, applied: try state.appliedIndex()) != nil {
                        return .done(survey)
                    }
                    return note(survey.claims.without(noted), exists: true).then { _ in note(gone, exists: false) }
                        .then { _ in .done(survey) }
                }
            }
        }
    }

    func note(_ claims: [OutsideClaim], exists: Bool) -> OutsideSteps<Void> {
        .each(claims[...], from: ()) { _, claim in
            .write(.noteClaim(claim, store: store, exists: exists)) { _ in .done(()) }
        }
    }
}

extension [OutsideClaim] {
    fileprivate func without(_ others: [OutsideClaim]) -> [OutsideClaim] {
        let keys = Set(others.map(\.askedKey))
        return filter { !keys.contains($0.askedKey) }
    }
}
