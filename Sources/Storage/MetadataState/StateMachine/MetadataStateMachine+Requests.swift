import KeyValueStore

/// Request ids. A session protects a write against the retries of one node, and these against a client's retries at several nodes.
///
/// Only successes are recorded. A client whose retry is refused must also know that its first attempt will not succeed later, so each
/// retry begins with a `FenceRequest`.
extension MetadataStateMachine {
    func refusal(of attempt: RequestAttempt, _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop)
        -> EngineError?
    {
        guard let record: RequestRecord = try writer.record(KeySchema.request(attempt.token)) else { return nil }
        guard record.parameters == attempt.token.parameters else { return EngineError(.idempotencyMismatch) }
        return record.replies.isEmpty && record.attempt <= attempt.number ? nil : EngineError(.repeatedRequest)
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
        try writer.update(KeySchema.request(attempt.token)) { (record: inout RequestRecord?) in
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
        var record: RequestRecord = try writer.record(key) ?? RequestRecord(expiresMilliseconds: 0, parameters: parameters)
        guard record.parameters == parameters else { throw .refused(.idempotencyMismatch) }
        record.attempt = max(record.attempt, attempt.number)
        record.expiresMilliseconds = context.timestamp &+ RequestRecord.retriedRetentionMilliseconds
        try writer.update(key) { $0 = record }
        return .done
    }

    func forgetRequests(
        _ request: ForgetRequests, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        for attempt in request.requests {
            try writer.update(KeySchema.request(attempt.token)) { (record: inout RequestRecord?) in
                if record?.expiresMilliseconds ?? 0 <= context.timestamp { record = nil }
            }
        }
        return .done
    }
}
