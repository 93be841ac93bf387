package import KeyValueStore

/// Outside stores and lineages.
extension MetadataStateMachine {
    @inline(never)
    mutating func changeOutside(
        _ change: OutsideChange, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> UInt64 {
        switch change {
        case .register(let store, let id, let lineage):
            try register(OutsideStoreRecord(name: store, id: id), lineage: lineage)
            try startMarkingTime(context, &writer)
        case .reserve(let body, let store, let lineage, let nonce, let forMove):
            let copy = OutsideCopy(store: store, lineage: lineage, nonce: nonce, body: body, birth: entry.index)
            return try reserve(copy, forMove: forMove, &writer)
        case .renew(let copy): try renew(copy, &writer)
        case .release(let copies): return try releaseReservations(copies, before: nil, &writer)
        case .discard(let body): try discardReservation(of: body, &writer)
        case .expire(let copies, let before): return try releaseReservations(copies, before: before, &writer)
        case .placeDefault(let place):
            try requireRegistered(place)
            outside?.defaultPlace = place
        case .place(let bucket, let place, let move, let source):
            try placeBucket(bucket, in: place, move: move, from: source, &writer)
        case .amendPlace(let bucket, let place, let move, let source, let expected):
            guard try ownPlace(of: bucket, writer) == expected else { return 0 }
            try placeBucket(bucket, in: place, move: move, from: source, &writer)
            return 1
        case .advanceJob(let bucket): return try advanceJob(of: bucket, context, &writer, &effects) ? 1 : 0
        case .finishMove(let copy): return try finishMove(copy, &writer, &effects) ? 1 : 0
        case .beginReturn(let body): return try beginReturn(body, &writer, &effects)
        case .finishReturn(let body, let begun, _): try finishReturn(body, begun: begun, &writer)
        case .lineage(let step):
            let (index, time, names) = (entry.index, try entryTime(writer), outside?.stores.map(\.name) ?? [])
            return outside?.lineages.apply(step, at: index, milliseconds: time, stores: names) == true ? 1 : 0
        case .forget(let copies, let lineage): return try forgetCopies(copies, lineage: lineage, &writer)
        case .noteClaim(let claim, let store, let exists):
            try requireRegistered(.store(store))
            try writer.update(KeySchema.note(of: claim, in: store)) { (note: inout OutsideClaim?) in note = exists ? claim : nil
            }
        }
        return 0
    }

    private mutating func register(_ store: OutsideStoreRecord, lineage: OutsideID) throws(ApplyStop) {
        var state = outside ?? OutsideState(lineage: lineage)
        guard state[store: store.name] == nil else { return }
        let name = store.name.utf8
        guard (1...RecordLimits.nameByteCountMax).contains(name.count), !name.contains(UInt8(ascii: "/")) else {
            throw .refused(.invalidArgument, "the name of the outside store is not valid")
        }
        guard state.stores.count < OutsideState.storeCountMax else {
            throw .refused(.limitExceeded, "a cluster can use at most 64 outside stores")
        }
        state.stores.append(store)
        outside = state
    }

    func requireRegistered(_ place: BodyPlace?) throws(ApplyStop) {
        if let name = place?.store, outside?[store: name] == nil {
            throw .refused(.invalidArgument, "the outside store is not registered")
        }
    }

    /// Writes or removes a record, and keeps the counters in step. - Returns: the record that it replaces.
    mutating func setCounted<Record: OutsideCounted>(
        _ new: Record?, for key: [UInt8], _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> Record? {
        var old: Record?
        try writer.update(key) { (record: inout Record?) in old = exchange(&record, with: new) }
        if var state = outside.take() {
            old?.count(in: &state, times: -1)
            new?.count(in: &state, times: 1)
            outside = state
        }
        return old
    }

    /// For a restored state, within a batch. The cluster that wrote it may still be running, so its lineage becomes an ancestor, in
    /// which this state deletes nothing.
    ///
    /// - Parameter replaced: the state that a restore through the log replaces. Its stores are kept and its lineage is adopted, so
    ///   that its keys are collected.
    package mutating func beginLineage(
        _ lineage: OutsideID, replacing replaced: OutsideState? = nil, in transaction: some KeyValueTransaction
    ) throws(MetadataStoreFailure) {
        guard outside != nil || replaced != nil else { return }
        var state = outside ?? OutsideState(lineage: lineage)
        let claimed: [String] = state.stores.filter { $0.live.count > 0 }.map(\.name)
        // A restore that could not claim all of these stores has forked the state itself (`StateAmendment.fork`).
        if outside?.lineage != lineage { state.lineages.fork(to: lineage, at: appliedIndex, stores: claimed) }
        if let replaced = replaced?.withoutCounts {
            for store in replaced.stores where state[store: store.name] == nil { state.stores.append(store) }
            state.lineages.succeed(replaced.lineages, stores: replaced.stores.map(\.name))
        }
        outside = state

        var writer = DigestingTransaction(transaction, digest: digest)
        do throws(ApplyStop) { try restartReturns(&writer) } catch { throw Self.failure(error) }
        digest = writer.digest
    }
}
