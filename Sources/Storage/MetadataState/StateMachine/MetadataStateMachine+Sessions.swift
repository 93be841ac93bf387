import KeyValueStore

/// What the state machine keeps in memory of clients' sessions. It is loaded by the first call that needs it.
struct SessionState {
    var calls: RecentCalls
    /// The highest ticket of any call that has been forgotten.
    var horizon: UInt64
    /// Of what is stored at the open page's key.
    var contribution: StateDigest?
    var isChanged = false
}

/// Clients' sessions (docs/decisions/0033-client-sessions.md). A session has slots, and a slot has one call at a time, so only
/// its last call is kept. A first attempt goes into `RecentCalls`. A retry moves the call to a `RequestRecord`, and goes on as with
/// a request id.
extension MetadataStateMachine {
    /// What decides whether a slot accepts an attempt.
    struct LastCall {
        let sequence: UInt64
        let attempt: UInt64
        let isMade: Bool
        /// It is in `RecentCalls`.
        let isRecent: Bool
    }

    mutating func lastCall(before attempt: RequestAttempt, _ writer: DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> LastCall?
    {
        if case nil = sessions { try loadSessions(writer) }
        if let place = sessions?.calls[attempt.token.slot] {
            return LastCall(sequence: place.sequence, attempt: 0, isMade: true, isRecent: true)
        }
        guard let record: RequestRecord = try writer.record(KeySchema.request(attempt.token)) else { return nil }
        return LastCall(sequence: record.parameters, attempt: record.attempt, isMade: !record.replies.isEmpty, isRecent: false)
    }

    func refusal(of attempt: RequestAttempt, after last: LastCall?) -> EngineError? {
        let sequence = attempt.token.parameters
        if let last, last.sequence > sequence || last.sequence == sequence && (last.isMade || last.attempt > attempt.number) {
            return EngineError(.repeatedRequest)
        }
        // A call with a lower ticket may have been made and forgotten. A higher one could raise the horizon above everybody's.
        let isValid = attempt.ticket > sessions?.horizon ?? 0 && attempt.ticket <= coordination?.lastRevision ?? 0
        return isValid ? nil : .expiredTicket
    }

    mutating func rememberCall(
        _ attempt: RequestAttempt, _ replies: [MetadataReply], at milliseconds: UInt64,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        let expiry = milliseconds &+ RequestRecord.sessionRetentionMilliseconds
        var isShort = false
        if attempt.number == 0 {
            encoded.removeAll(keepingCapacity: true)
            encoded.appendList(replies)
            isShort = encoded.count <= SessionPage.repliesByteCountMax
        }
        guard isShort else {
            var record = RequestRecord(
                expiresMilliseconds: expiry, parameters: attempt.token.parameters, attempt: attempt.number, replies: replies)
            record.ticket = attempt.ticket
            return try putCall(&record, of: attempt, &writer)
        }
        var earlierTicket = sessions?.calls[attempt.token.slot]?.ticket
        if earlierTicket == nil {
            let key = KeySchema.request(attempt.token)
            if let old = try writer.read(key, in: KeySchema.system, RequestRecord.decode) {
                earlierTicket = old.record.ticket
                try deleteRequest(old, at: key, &writer)
            }
        }
        let ticket = take(ticket: attempt.ticket, after: earlierTicket)
        sessions?.calls.add(attempt, ticket: ticket, expiresMilliseconds: expiry, replies: encoded)
        try didAppend(&writer)
    }

    /// Attempt 0 fences nothing off. It only brings the result of a duplicate to where a reader finds it.
    mutating func fenceCall(
        _ attempt: RequestAttempt, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        let last = try lastCall(before: attempt, writer)
        var record: RequestRecord
        if last?.sequence == attempt.token.parameters, last?.isMade == true, let made = try recordOfLastCall(attempt, writer) {
            record = made
        } else {
            if attempt.number == 0 { return }
            try refuse(refusal(of: attempt, after: last))
            if last == nil {
                let lack = try lackOfRoom(\.recent, for: attempt, reserve: RequestUse.retryReserveByteCount, writer)
                try refuse(lack)
            }
            record = RequestRecord(expiresMilliseconds: 0, parameters: attempt.token.parameters, attempt: attempt.number)
            record.ticket = attempt.ticket
        }
        record.expiresMilliseconds = max(
            record.expiresMilliseconds, context.timestamp &+ RequestRecord.sessionRetentionMilliseconds)
        try putCall(&record, of: attempt, &writer)
    }

    private func recordOfLastCall(_ attempt: RequestAttempt, _ writer: DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> RequestRecord?
    {
        do throws(RecordDamage) {
            if let record = try sessions?.calls.record(of: attempt.token.slot) { return record }
        } catch { throw .failed(.damaged(error)) }
        return try writer.record(KeySchema.request(attempt.token))
    }

    /// Refuses the calls with this ticket or a lower one from now on, unless they are known to have been made.
    mutating func raiseHorizon(to ticket: UInt64, _ writer: inout DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop)
    {
        var raised = ticket
        try writer.update(KeySchema.sessionHorizon) { (horizon: inout UInt64?) in
            raised = max(horizon ?? 0, ticket)
            horizon = raised
        }
        sessions?.horizon = raised
    }

    /// A restored state lacks the calls that were made after its snapshot, so none of the tickets so far may be trusted.
    mutating func expireTickets(at milliseconds: UInt64, in transaction: some KeyValueTransaction) throws(MetadataStoreFailure)
    {
        guard let ticket = coordination?.nextRevision(at: milliseconds) else { return }
        coordination?.lastRevision += 1
        var writer = DigestingTransaction(transaction, digest: digest)
        do throws(ApplyStop) { try raiseHorizon(to: ticket, &writer) } catch { throw Self.failure(error) }
        digest = writer.digest
    }

    mutating func flushSessionPage(_ writer: inout DigestingTransaction<some KeyValueTransaction>) {
        guard sessions?.isChanged == true, let page = sessions?.calls.open else { return }
        let new = writer.put(
            page.bytes, for: KeySchema.sessionPage(page.number), in: KeySchema.system, replacing: sessions?.contribution)
        sessions?.contribution = new
        sessions?.isChanged = false
    }

    /// Makes a record of its own the slot's last call.
    private mutating func putCall(
        _ record: inout RequestRecord, of attempt: RequestAttempt,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        let (key, recent) = (KeySchema.request(attempt.token), sessions?.calls[attempt.token.slot])
        let old = recent == nil ? try writer.read(key, in: KeySchema.system, RequestRecord.decode) : nil
        record.ticket = take(ticket: record.ticket, after: recent?.ticket ?? old?.record.ticket)
        try putRequest(&record, of: attempt, at: key, replacing: old, &writer)
        if recent == nil { return }
        sessions?.calls.remove(attempt.token.slot)
        try didAppend(&writer)
    }

    /// - Returns: the highest ticket of the slot's calls, since forgetting the last one forgets them all.
    private mutating func take(ticket: UInt64, after earlier: UInt64?) -> UInt64 {
        // The tickets that are given out from now on must outlast this call, even if it took no revision.
        if coordination?.lastRevision == ticket { coordination?.lastRevision += 1 }
        return max(ticket, earlier ?? 0)
    }

    /// A page ends by its size alone, so that the digest does not depend on the batches.
    private mutating func didAppend(_ writer: inout DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) {
        sessions?.isChanged = true
        guard sessions?.calls.open.isFull == true else { return }
        flushSessionPage(&writer)
        let dropped: (page: SessionPage, calls: [(slot: UInt128, record: RequestRecord)])?
        do throws(RecordDamage) { dropped = try sessions?.calls.turnPage() } catch { throw .failed(.damaged(error)) }
        sessions?.isChanged = true
        sessions?.contribution = dropped.map {
            RecordHash.contribution(KeySchema.system, KeySchema.sessionPage($0.page.number), $0.page.bytes)
        }
        for (slot, record) in dropped?.calls ?? [] {
            try storeRequest(record, at: KeySchema.request(slot: slot), replacing: nil, &writer)
        }
    }

    @inline(never)
    private mutating func loadSessions(_ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) {
        var pages: [Stored<SessionPage>] = []
        let prefix = KeySchema.sessionPagePrefix
        try writer.scan(KeySchema.system, from: prefix, to: KeySchema.past(prefix), SessionPage.decode) {
            (_, page) throws(ApplyStop) in
            pages.append(page)
            return true
        }
        let horizon: UInt64? = try writer.record(KeySchema.sessionHorizon)
        do throws(RecordDamage) {
            sessions = SessionState(
                calls: try RecentCalls(pages.map(\.record)), horizon: horizon ?? 0,
                contribution: pages.max { $0.record.number < $1.record.number }?.contribution)
        } catch { throw .failed(.damaged(error)) }
    }
}
