import KeyValueStore

/// Request ids. A session protects a write against the retries of one node, and these against a client's retries at several nodes.
///
/// Only successes are recorded. A client whose retry is refused must also know that its first attempt will not succeed later, so each
/// retry begins with a `FenceRequest`.
extension MetadataStateMachine {
    func refusal(
        of attempt: RequestAttempt, _ operation: MetadataOperation, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop)
        -> EngineError?
    {
        if let record: RequestRecord = try writer.record(KeySchema.request(attempt.token)) {
            guard record.parameters == attempt.token.parameters else { return EngineError(.idempotencyMismatch) }
            guard record.replies.isEmpty, record.attempt <= attempt.number else { return EngineError(.repeatedRequest) }
        }
        let changes = operation.payload.changes
        if changes.allSatisfy({ $0.opType.onlyReads }) { return nil }
        if changes.contains(where: { $0.opType == .readObject }), let lack = try lackOfRoom(\.lasting, for: attempt, writer) {
            return lack
        }
        if attempt.number > 0 {
            // Its fence was admitted, and one reply adds little to that.
            if changes.count == 1 { return nil }
            return try lackOfRoom(\.lasting, for: attempt, reserve: RequestUse.retryReserveByteCount, writer)
        }
        // Deleting always works. These records are bounded by how many entries fit into their few minutes.
        return changes.allSatisfy(\.passesFullAllowance) ? nil : try lackOfRoom(\.recent, for: attempt, writer)
    }

    /// No record is evicted, because its write could then take effect twice.
    private func lackOfRoom(
        _ measure: (RequestUse) -> UInt64, for attempt: RequestAttempt, reserve: UInt64 = 0,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> EngineError? {
        guard let account = attempt.account, let total: RequestUse = try writer.record(KeySchema.requestUse(of: account))
        else { return nil }
        let quota: QuotaRecord? = try writer.record(KeySchema.quota(ofAccount: account))
        let limit = min(measure(RequestUse.limit(under: quota)), UInt64.max - reserve) + reserve
        if measure(total) < limit { return nil }
        let own: RequestUse = try writer.record(KeySchema.requestUse(of: account, user: attempt.user)) ?? RequestUse()
        if RequestUse.hasRoom(own: measure(own), total: measure(total), limit: limit) { return nil }
        return EngineError(.quotaExceeded, "the user's allowance for request ids is used up; wait, or have it raised")
    }

    /// Changes a record together with the totals of its account and its user.
    private func updateRequest(
        _ attempt: RequestAttempt, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ change: (inout RequestRecord?) -> Void
    ) throws(ApplyStop) {
        var (before, after) = (RequestUse(), RequestUse())
        var keys: [[UInt8]] = []
        try writer.update(KeySchema.request(attempt.token)) { (record: inout RequestRecord?) in
            let old = record?.account == nil ? nil : record
            change(&record)
            guard let account = old?.account ?? attempt.account else { return }
            record?.account = account
            record?.user = old?.user ?? attempt.user
            if let old { before = old.use }
            if let record { after = record.use }
            keys = (record ?? old)?.useKeys ?? []
        }
        for key in keys where before != after {
            try writer.update(key) { (total: inout RequestUse?) in
                var sum = total ?? RequestUse()
                sum.recent &+= after.recent &- before.recent
                sum.lasting &+= after.lasting &- before.lasting
                total = sum == RequestUse() ? nil : sum
            }
        }
    }

    func remember(
        _ attempt: RequestAttempt, _ operation: MetadataOperation, _ outcome: MetadataOutcome,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        var replies: [MetadataReply] = []
        for (change, result) in zip(operation.payload.changes, outcome.results) {
            if case .success(let reply) = result, !change.opType.isCheck { replies.append(reply) }
        }
        // What only reads can be done again, and its replies may be large.
        if replies.allSatisfy({ if case .read = $0 { true } else { false } }) { return }
        try updateRequest(attempt, &writer) { record in
            record = RequestRecord(
                expiresMilliseconds: max(
                    record?.expiresMilliseconds ?? 0, operation.timestamp &+ RequestRecord.retentionMilliseconds),
                parameters: attempt.token.parameters, attempt: attempt.number, replies: replies)
        }
    }

    func fenceRequest(
        _ attempt: RequestAttempt, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let (key, parameters) = (KeySchema.request(attempt.token), attempt.token.parameters)
        let known: RequestRecord? = try writer.record(key)
        // A retry makes its record a lasting one.
        if known?.use.lasting ?? 0 == 0 {
            try refuse(lackOfRoom(\.lasting, for: attempt, reserve: RequestUse.retryReserveByteCount, writer))
        }
        var record = known ?? RequestRecord(expiresMilliseconds: 0, parameters: parameters)
        guard record.parameters == parameters else { throw .refused(.idempotencyMismatch) }
        record.attempt = max(record.attempt, attempt.number)
        record.expiresMilliseconds = context.timestamp &+ RequestRecord.retriedRetentionMilliseconds
        try updateRequest(attempt, &writer) { $0 = record }
        return .done
    }

    func forgetRequests(
        _ request: ForgetRequests, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        for attempt in request.requests {
            try updateRequest(attempt, &writer) { record in
                if record?.expiresMilliseconds ?? 0 <= context.timestamp { record = nil }
            }
        }
        return .done
    }
}
