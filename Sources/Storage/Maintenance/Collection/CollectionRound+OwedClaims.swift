package import MetadataState

/// The part of a round that writes the claims which a decision has left to it.
extension CollectionRound {
    func owed(in record: CollectionRecord) -> [OutsideClaim] { record.owedClaims.filter { $0.lineage == lineage } }

    func putOwedClaims() -> OutsideSteps<Void> {
        read { (_, record) throws(MetadataReadError) in
            .each(record.owedClaims[...], from: ()) { _, claim in .put(claim.askedKey) { settle(claim) } }
        }
    }

    /// Reads again, so that a slow round does not accept a claim that has been dropped.
    private func settle(_ claim: OutsideClaim) -> OutsideSteps<Void> {
        read { (_, record) throws(MetadataReadError) in
            guard record.owedClaims.contains(claim) else { return .done(()) }
            let put = StoreSteps.put(claim.acceptedKey, unless: claim.index == 0)
            let noted: OutsideSteps<Void> = put.then { _ in note([claim], exists: true) }
            return noted.then { _ in write(.settleClaim, claim.lineage, index: claim.index) }
        }
    }
}

extension OutsideClaim {
    /// Logs that the claim is no longer owed.
    package func settlement(in store: String, by own: OutsideID) -> OutsideChange {
        .lineage(LineageChange(.settleClaim, lineage, index: index, store: store, lineage: own))
    }
}
