import KeyValueStore
import Maintenance
import MetadataState
import Raft
import ReplicaCore

/// Collectors, and the operators who take and drop claims.
extension SimulatedOutside {
    /// Each collector believes its own clock, however wrong, because no named or claimed copy may depend on the time.
    func collect(in store: String, on node: SimulatedNode) throws {
        guard let state = node.process?.machine.outside, state[store: store] != nil else { return }
        let oracle = self.oracle
        let passed = node.clock.wallMilliseconds(at: now) + (isHealing ? 30 * LifecycleDay.real.milliseconds : 0)
        let entry = simulation.healthyMembers.map { $0.process?.machine.appliedIndex ?? .zero }.min() ?? .zero
        let applied = node.process?.machine.restore.shift.stateIndex(of: entry) ?? 0
        oracle.appliedByAll = max(oracle.appliedByAll, applied)
        let round = CollectionRound(
            store: store, lineage: state.lineage, keepMilliseconds: keepMilliseconds, passed: passed,
            appliedByAll: applied, token: random.next(), limit: limit)
        try drive(ReservationExpiry.steps(before: passed - 400), in: store, on: node)
        let lasting = try lastingFault(of: store, on: node)
        let wrong = WrongAnswers(seed: random.next(), lasting: lasting, oracle)
        try drive(round.steps, in: store, on: node, wrong: wrong) { report in
            guard let report else {
                // The server does this only if the store is full, but it must be safe after any failure.
                return try self.drive(round.stepsWithoutPuts, in: store, on: node, wrong: wrong) { report in
                    if let report, report.deletedCount > 0 { oracle.count(.withoutPuts) }
                }
            }
            try ensure(.onlyNamedKeysStay, !report.isStopped, "a round in \(store) sees a second history, but there is none")
            if report.heldCount > 0 { oracle.count(.held) }
            if report.unconfirmedCount > 0 {
                oracle.count(.unconfirmed)
                self.log(DeletionLimit.confirmation(in: store, lineage: state.lineage), on: node)
            }
            oracle.reports[store] = report.problem ?? report.waiting
        }
    }

    private func lastingFault(of store: String, on node: SimulatedNode) throws -> WrongAnswers.Lasting? {
        let backups = try node.reader.notedClaims(in: store).filter { $0.name.hasPrefix("backup-") }
        let released = try node.reader.releasedCopies(in: store, after: nil, countMax: .max)
        let isAtStake = backups.contains { released.contains(where: $0.holds) }
        return switch isHealing && !isAtStake ? Int.max : random.next(below: isAtStake ? 4 : 20) {
        case 0: .empty
        case 1: .stale(earlier[store] ?? SimulatedBucket())
        // Nothing can protect a claim that no listing has ever shown.
        case 2: .short(backups)
        default: nil
        }
    }

    /// All nodes use the same bucket, so none may take it for a copy, however stale its state is.
    func stamp(_ store: String, on node: SimulatedNode) throws {
        guard let lineages = node.process?.machine.outside?.lineages else { return }
        let oracle = self.oracle
        try drive(StoreStamp.renew(in: store, token: random.next()), in: store, on: node) {
            if $0 == true { oracle.count(.stamped) }
        }
        guard let stamp = lineages[store: store].stamp else { return }
        try drive(stamp.deleteEarlier(in: lineages.own), in: store, on: node)
        try drive(stamp.isShown(in: lineages.own), in: store, on: node) { isShown in
            try ensure(
                .namedCopiesAreWhole, isShown != false || stamp.formerLineage != nil || oracle.state?.lineage != lineages.own,
                "\(store) seems to lack its stamp")
        }
    }

    // MARK: Claims

    func claimOrDrop(on node: SimulatedNode) throws {
        guard random.chance(1, in: 2) else {
            for name in droppableClaims where random.chance(2, in: 3) { try drop(name, on: node) }
            return
        }
        if saved.isEmpty || random.chance(1, in: 2) { saved = saved.suffix(3) + [node.reader] }
        try claim(random.pick(saved), on: node)
    }

    /// - Parameter then: gets whether all stores have accepted the claim.
    func claim(
        _ reader: SimulatedReader, for restore: RestoreID? = nil, on node: SimulatedNode,
        then: @escaping (Bool) throws -> Void = { _ in }
    ) throws {
        guard let state = try reader.outsideState() else { return try then(true) }
        simulation.tokenCount += 1
        let (index, oracle) = (try reader.appliedIndex(), oracle)
        let taking =
            restore.map { ClaimTaking(restoringAs: $0.lineage, of: state.lineages, at: index) }
            ?? ClaimTaking(backup: "backup-\(simulation.tokenCount)", of: state.lineages, at: index)
        claims[taking.name] = .some(restore)
        func take(in stores: ArraySlice<OutsideStoreRecord>) throws {
            guard let store = stores.first?.name else {
                try oracle.accepted(taking.name, of: reader)
                return try then(true)
            }
            try drive(taking.steps(in: store), in: store, on: node) { isWhole in
                if isWhole == true { return try take(in: stores.dropFirst()) }
                if isWhole == false { oracle.count(.lateClaim) }
                try then(false)
            }
        }
        try take(in: state.stores.filter { $0.live.count > 0 }[...])
    }

    /// Those of backups, and of restores that can no longer take effect. The cluster has to drop all others itself.
    private var droppableClaims: [String] {
        guard let reference = simulation.checker?.reference else { return [] }
        let keys = SimulatedOutside.stores.flatMap { oracle[$0].keys }
        return claims.filter { name, restore in
            let (asked, accepted) = ("-\(name).asked", "-\(name).accepted")
            guard keys.contains(where: { $0.hasSuffix(asked) || $0.hasSuffix(accepted) }) else { return false }
            guard let restore else { return true }
            return reference.restored[restore] == nil && reference.state.restore.preparation?.restore != restore
        }.keys.sorted()
    }

    private func drop(_ name: String, on node: SimulatedNode) throws {
        oracle.drop(name)
        for store in SimulatedOutside.stores { try drive(OutsideClaim.drop(name), in: store, on: node) }
    }

    // MARK: Healing

    func drainOutside() throws {
        guard clients.workload.isStopping, oracle.obstacle != nil, let node = simulation.leader(), let state = oracle.state
        else {
            return
        }
        // The collector now acts as if a month had passed, which would end the movers' reservations.
        if state.moves.count > 0 || state.jobCount > 0 { return try moveBodies(countMax: 8, on: node) }
        // Some rounds come first, when everything is due and only the claims protect it.
        if random.chance(2, in: 3), let name = droppableClaims.randomElement(using: &random) {
            return try drop(name, on: node)
        }
        try collect(in: random.pick(SimulatedOutside.stores), on: node)
    }
}
