import KeyValueStore

/// Request ids. A write session protects a write against the retries of one node, and these against a client's retries at several nodes.
///
/// Only successes are recorded. A client whose retry is refused must also know that its first attempt will not succeed later, so each
/// retry begins with a `FenceRequest`.
extension MetadataStateMachine {
    mutating func refusal(
        of attempt: RequestAttempt, _ operation: MetadataOperation, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop)
        -> EngineError?
    {
        if attempt.isInSession {
            // Such a call is evaluated outside the log, by a state machine that should not have to load the sessions.
            if operation.payload.onlyReads { return nil }
            let last = try lastCall(before: attempt, writer)
            if let refusal = refusal(of: attempt, after: last) { return refusal }
            // Its one reply takes the place of the last.
            if last?.isRecent == true, case .change = operation.payload { return nil }
        } else {
            let key = KeySchema.request(attempt.token)
            newRequestKey = key
            if let record: RequestRecord = try writer.record(key) {
                newRequestKey = nil
                guard record.parameters == attempt.token.parameters else { return EngineError(.idempotencyMismatch) }
                guard record.replies.isEmpty, record.attempt <= attempt.number else { return EngineError(.repeatedRequest) }
            }
            if operation.payload.onlyReads { return nil }
        }
        let changes = operation.payload.changes
        if changes.contains(where: { $0.opType == .readObject }), let lack = try lackOfRoom(\.lasting, for: attempt, writer) {
            return lack
        }
        if attempt.number > 0 {
            // Its fence was admitted, and one reply adds little to that.
            if changes.count == 1 { return nil }
            return try lackOfRoom(
                { attempt.isInSession ? $0.recent : $0.lasting }, for: attempt, reserve: RequestUse.retryReserveByteCount,
                writer)
        }
        // Deleting always works. These records are bounded by how many entries fit into their few minutes.
        return changes.allSatisfy(\.passesFullAllowance) ? nil : try lackOfRoom(\.recent, for: attempt, writer)
    }

    /// No record is evicted, because its write could then take effect twice.
    mutating func lackOfRoom(
        _ measure: (RequestUse) -> UInt64, for attempt: RequestAttempt, reserve: UInt64 = 0,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> EngineError? {
        guard let account = attempt.account, let total = try requestTotals.read(KeySchema.requestUse(of: account), writer),
            measure(total) >= measure(RequestUse.lowestLimit)
        else { return nil }
        let quota: QuotaRecord? = try writer.record(KeySchema.quota(ofAccount: account))
        let limit = min(measure(RequestUse.limit(under: quota)), UInt64.max - reserve) + reserve
        if measure(total) < limit { return nil }
        let own = try requestTotals.read(KeySchema.requestUse(of: account, user: attempt.user), writer) ?? RequestUse()
        if RequestUse.hasRoom(own: measure(own), total: measure(total), limit: limit) { return nil }
        return EngineError(.quotaExceeded, "the user's allowance for request ids is used up; wait, or have it raised")
    }

    /// Writes a record. Whoever paid for the old one pays for it.
    mutating func putRequest(
        _ record: inout RequestRecord, of attempt: RequestAttempt, at key: [UInt8], replacing old: Stored<RequestRecord>?,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        if let paid = old?.record, paid.account != nil {
            (record.account, record.user) = (paid.account, paid.user)
        } else {
            (record.account, record.user) = (attempt.account, attempt.user)
        }
        try storeRequest(record, at: key, replacing: old, &writer)
    }

    mutating func storeRequest(
        _ record: RequestRecord, at key: [UInt8], replacing old: Stored<RequestRecord>?,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        var before = RequestUse()
        if let paid = old?.record, paid.account != nil { before = paid.use }
        let bytes = record.encode()
        newRequestKey = nil
        writer.put(bytes, for: key, in: KeySchema.system, replacing: old?.contribution)
        try changeTotals(of: record, from: before, to: record.use(byteCount: bytes.count), &writer)
    }

    mutating func deleteRequest(
        _ old: Stored<RequestRecord>, at key: [UInt8], _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        writer.delete(key, in: KeySchema.system, removing: old.contribution)
        try changeTotals(of: old.record, from: old.record.use, to: RequestUse(), &writer)
    }

    private mutating func changeTotals(
        of record: RequestRecord, from before: RequestUse, to after: RequestUse,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        for key in record.useKeys {
            try requestTotals.update(key, &writer) { (total: inout RequestUse?) in
                var sum = total ?? RequestUse()
                sum.recent &+= after.recent &- before.recent
                sum.lasting &+= after.lasting &- before.lasting
                total = sum == RequestUse() ? nil : sum
            }
        }
    }

    mutating func remember(
        _ attempt: RequestAttempt, _ operation: MetadataOperation, _ outcome: MetadataOutcome,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        var replies: [MetadataReply] = []
        switch (operation.payload, outcome) {
        case (.change(let change), .change(.success(let reply))): if !change.opType.isCheck { replies = [reply] }
        case (.batchOps(let changes), .batch(let results)), (.transaction(let changes), .batch(let results)):
            replies.reserveCapacity(changes.count)
            for (change, result) in zip(changes, results) {
                if case .success(let reply) = result, !change.opType.isCheck { replies.append(reply) }
            }
        default: break
        }
        // What only reads can be done again, and its replies may be large.
        if replies.allSatisfy({ if case .read = $0 { true } else { false } }) { return }
        if attempt.isInSession { return try rememberCall(attempt, replies, at: operation.timestamp, &writer) }
        let key = newRequestKey ?? KeySchema.request(attempt.token)
        var known: Stored<RequestRecord>?
        if case nil = newRequestKey { known = try writer.read(key, in: KeySchema.system, RequestRecord.decode) }
        var record = RequestRecord(
            expiresMilliseconds: max(
                known?.record.expiresMilliseconds ?? 0, operation.timestamp &+ RequestRecord.retentionMilliseconds),
            parameters: attempt.token.parameters, attempt: attempt.number, replies: replies)
        try putRequest(&record, of: attempt, at: key, replacing: known, &writer)
    }

    mutating func fenceRequest(
        _ attempt: RequestAttempt, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        if attempt.isInSession {
            try fenceCall(attempt, context, &writer)
            return .done
        }
        let (key, parameters) = (KeySchema.request(attempt.token), attempt.token.parameters)
        let known = try writer.read(key, in: KeySchema.system, RequestRecord.decode)
        // A retry makes its record a lasting one.
        if known?.record.use.lasting ?? 0 == 0 {
            let lack = try lackOfRoom(\.lasting, for: attempt, reserve: RequestUse.retryReserveByteCount, writer)
            try refuse(lack)
        }
        var record = known?.record ?? RequestRecord(expiresMilliseconds: 0, parameters: parameters)
        guard record.parameters == parameters else { throw .refused(.idempotencyMismatch) }
        record.attempt = max(record.attempt, attempt.number)
        record.expiresMilliseconds = context.timestamp &+ RequestRecord.retriedRetentionMilliseconds
        try putRequest(&record, of: attempt, at: key, replacing: known, &writer)
        return .done
    }

    mutating func forgetRequests(
        _ request: ForgetRequests, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        var ticket: UInt64 = 0
        for attempt in request.requests {
            let key = KeySchema.request(attempt.token)
            guard let known = try writer.read(key, in: KeySchema.system, RequestRecord.decode),
                known.record.expiresMilliseconds <= context.timestamp
            else { continue }
            try deleteRequest(known, at: key, &writer)
            ticket = max(ticket, known.record.ticket)
        }
        if ticket > 0 { try raiseHorizon(to: ticket, &writer) }
        return .done
    }
}
