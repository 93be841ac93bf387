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
        if changes.allSatisfy({ $0.opType == .readObject || $0.opType == .checkObject }) { return nil }
        return try lackOfRoom(for: attempt, mayUseReserve: changes.allSatisfy(\.passesFullAllowance), writer)
    }

    /// No record is evicted, because its write could then take effect twice. The reserve is as large as the allowance.
    private func lackOfRoom(
        for attempt: RequestAttempt, mayUseReserve: Bool, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> EngineError? {
        guard let account = attempt.account, let used: UInt64 = try writer.record(KeySchema.requestWeight(of: account)) else {
            return nil
        }
        let quota: QuotaRecord? = try writer.record(KeySchema.quota(ofAccount: account))
        let allowance = quota?.allowance ?? Allowance.openByteCount
        guard (mayUseReserve ? used / 2 : used) >= allowance else { return nil }
        return EngineError(.quotaExceeded, "the account's allowance for request ids is used up; wait, or send no request id")
    }

    /// Changes a record together with its account's total.
    private func updateRequest(
        _ attempt: RequestAttempt, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ change: (inout RequestRecord?) -> Void
    ) throws(ApplyStop) {
        var account = attempt.account
        var growth: UInt64 = 0
        try writer.update(KeySchema.request(attempt.token)) { (record: inout RequestRecord?) in
            if let old = record, old.account != nil { (account, growth) = (old.account, 0 &- old.weight) }
            change(&record)
            record?.account = account
            growth &+= record?.weight ?? 0
        }
        guard let account, growth != 0 else { return }
        try writer.update(KeySchema.requestWeight(of: account)) { (total: inout UInt64?) in
            let sum = (total ?? 0) &+ growth
            total = sum == 0 ? nil : sum
        }
    }

    func remember(
        _ attempt: RequestAttempt, _ operation: MetadataOperation, _ outcome: MetadataOutcome,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        var replies: [MetadataReply] = []
        for (change, result) in zip(operation.payload.changes, outcome.results) {
            if case .success(let reply) = result, change.opType != .checkObject { replies.append(reply) }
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
        if known == nil { try refuse(lackOfRoom(for: attempt, mayUseReserve: true, writer)) }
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
