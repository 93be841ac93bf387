package import MetadataState

/// The part of a round that concerns ancestors and adopted lineages.
extension CollectionRound {
    // MARK: Adopting

    /// The delay lets members and reads finish with a replaced state, and lets an owner that is still alive renew its claim.
    func takeOverAdopted(_ progress: Progress) -> OutsideSteps<Progress> {
        .each(progress.others.filter { $0.adoptionIndex > 0 }[...], from: progress) { progress, other in
            guard other.adoptionIndex <= appliedByAll, isOld(other.adoptionMilliseconds) else {
                return surveyAndNote(other.id).then { _ in .done(progress) }
            }
            return retire(other).then { end(other, $0, progress) }.then { obstacle in
                var next = progress
                if let obstacle { next.report.waiting = obstacle } else { next.owned.insert(other.id) }
                return .done(next)
            }
        }
    }

    /// Drops the claims that this cluster had before a restore. - Returns: what is in the lineage then.
    private func retire(_ other: OtherLineage) -> OutsideSteps<LineageSurvey> {
        surveyAndNote(other.id).then { survey in
            guard other.isRetired(survey), survey.hasOwner || other.phase == .adopted else { return .done(survey) }
            return OutsideClaim.drop(OutsideClaim.name(ofCluster: other.id)).then { _ in surveyAndNote(other.id) }
        }
    }

    /// The end is a horizon beyond every index, so it too is put before the claims are listed. - Returns: the obstacle, if any.
    private func end(_ other: OtherLineage, _ survey: LineageSurvey, _ progress: Progress) -> OutsideSteps<String?> {
        if let obstacle = other.obstacle(among: survey.claims, own: lineage, ownClaims: progress.claims) {
            return .done(obstacle)
        }
        let key = HorizonKey.end(of: other.id, by: lineage)
        return StoreSteps.put(key, unless: survey.adopters.contains(lineage)).then { _ in
            survey.claimsBeforeDeleting(containing: [key]).then {
                .done(other.obstacle(among: $0, own: lineage, ownClaims: progress.claims))
            }
        }
    }

    // MARK: Sweeping

    /// Sweeps the cluster's own lineage. Only an operator may ask for it, because a clone can write there unnoticed.
    package static func sweepOwn(_ lineage: OutsideID, in store: String) -> OutsideSteps<Void> {
        let round = CollectionRound(store: store, lineage: lineage, keepMilliseconds: 0, passed: 0, appliedByAll: 0, token: 0)
        let sweeping = round.sweep(lineage, after: nil, count: BodyCount()) {
            StoreSteps.delete($0, check: round.requireOneHistory(beforeDeleting: $0))
        }
        return sweeping.then { _ in .done(()) }
    }

    private func requireOneHistory(beforeDeleting keys: [String]) -> OutsideSteps<Void> {
        LineageSurvey.of(lineage).then { survey in
            read { (state, record) throws(MetadataReadError) in
                let births = keys.compactMap { OutsideCopy.parse($0, store: store)?.copy.birth }
                guard let reason = reasonToStop(survey, record, applied: try state.appliedIndex(), births: births) else {
                    return .done(())
                }
                // The log will grow past those births, so the conflict has to be recorded now.
                return stop(because: reason, survey).then { .refused(EngineError(.preconditionFailed, $0.problem ?? reason)) }
            }
        }
    }

    /// What the round would sweep.
    func countUnrecorded(_ progress: Progress) -> OutsideSteps<BodyCount> {
        let unswept = progress.others.filter { progress.owned.contains($0.id) && $0.phase != .swept }
        return .each(unswept[...], from: BodyCount()) { count, other in
            let counting = sweep(other.id, after: nil, count: count) { _ in .done(()) }
            return counting.then { first in counting.then { .done(first.count > $0.count ? first : $0) } }
        }
    }

    /// No later round looks again, so a second pass finds what a wrong listing has hidden from the first.
    private func sweepAdopted(_ other: OutsideID, count: UInt64, _ progress: Progress) -> OutsideSteps<UInt64> {
        let pass: @Sendable (BodyCount) -> OutsideSteps<BodyCount> = { swept in
            sweep(other, after: nil, count: swept) { StoreSteps.delete($0, check: requireNoRival(progress)) }
        }
        return pass(BodyCount()).then(pass).then { swept in
            write(.swept, other).then { _ in .done(count + swept.count) }
        }
    }

    /// Passes the keys without a record to `delete`. A record precedes its keys, so the read after the listing finds it.
    /// - Returns: `count` plus the copies, without the bytes of their last segments.
    private func sweep(
        _ other: OutsideID, after key: String?, count: BodyCount, delete: @escaping @Sendable ([String]) -> OutsideSteps<Void>
    ) -> OutsideSteps<BodyCount> {
        .list(prefix: OutsideCopy.prefix(of: other), after: key) { keys, isLast in
            read { (state, _) throws(MetadataReadError) in
                var (unknown, total) = ([String](), count)
                for key in keys {
                    // The store's name is not compared, in case two names stand for one bucket.
                    guard let (copy, segment) = OutsideCopy.parse(key, store: store),
                        try !state.copies(of: copy.body).contains(where: { $0.copy.keyPrefix == copy.keyPrefix })
                    else { continue }
                    unknown.append(key)
                    if segment == 0 { total.count += 1 } else { total.bytes += OutsideSegments.contentByteCount }
                }
                return delete(unknown).then { [total] _ in
                    isLast ? .done(total) : sweep(other, after: keys.last, count: total, delete: delete)
                }
            }
        }
    }

    // MARK: Letting go

    func tidyLineages(_ progress: Progress) -> OutsideSteps<Report> {
        if progress.others.isEmpty { return .done(progress.report) }
        let adopted = progress.others.filter { progress.owned.contains($0.id) }
        let sweeping = OutsideSteps<UInt64>.each(adopted[...], from: 0) { count, other in
            let swept = other.phase == .swept ? .done(count) : sweepAdopted(other.id, count: count, progress)
            return swept.then { count in leaveIfEmpty(other).then { _ in .done(count) } }
        }
        return sweeping.then { count in
            leaveIfUnused(progress.others.filter { $0.phase == .inherited }, after: nil).then { _ in
                var report = progress.report
                report.deletedCount += count
                return .done(report)
            }
        }
    }

    /// The key that ends the lineage stays, so that its snapshot files are refused.
    private func leaveIfEmpty(_ other: OtherLineage) -> OutsideSteps<Void> {
        let isInUse: OutsideSteps<Bool> = read { (_, record) throws(MetadataReadError) in
            record.stamp?.formerLineage == other.id ? .done(true) : LineageSurvey.hasBodies(in: other.id)
        }
        return isInUse.then { isInUse in
            if isInUse { return .done(()) }
            return LineageSurvey.of(other.id).then { survey in
                StoreSteps.keys(under: StoreStamp.prefix(of: other.id)).then { stamps in
                    let rounds = survey.rounds.map { $0.key(in: other.id) }
                    return StoreSteps.delete(rounds + survey.voucherKeys + survey.runningKeys + stamps)
                }.then { _ in leave(other) }
            }
        }
    }

    /// All ancestors are left together, because a claim in one of them also protects the copies of those that it has adopted.
    private func leaveIfUnused(_ ancestors: [OtherLineage], after copy: OutsideCopy?) -> OutsideSteps<Void> {
        if ancestors.isEmpty { return .done(()) }
        return read { (state, _) throws(MetadataReadError) in
            let page = try state.copies(after: copy, countMax: StoreSteps.pageCount)
            if page.contains(where: { $0.copy.store == store && $0.copy.lineage != lineage }) { return .done(()) }
            guard page.count < StoreSteps.pageCount else { return leaveIfUnused(ancestors, after: page.last?.copy) }
            return .each(ancestors[...], from: ()) { _, ancestor in leave(ancestor) }
        }
    }

    private func leave(_ other: OtherLineage) -> OutsideSteps<Void> {
        let claim = other.claim(named: clusterName, holder: lineage)
        // The state may not know of all that its promotion has claimed.
        return LineageSurvey.of(other.id).then { survey in
            let claims = survey.claims.filter { $0.name == claim.name } + [claim, other.tailClaim(named: claim.name) ?? claim]
            // A clone relies on the same claims.
            return StoreSteps.delete(Set(claims.flatMap(\.keys)).sorted(), check: requireNoClone)
        }.then { _ in write(.forget, other.id, index: other.adoptionIndex) }
    }
}
