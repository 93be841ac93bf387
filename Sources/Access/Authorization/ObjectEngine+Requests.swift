package import Engines
package import MetadataState

extension ObjectEngine {
    /// Makes a write on behalf of a request, and turns a failure into that request's error.
    @discardableResult
    package func write<Change: WriteRequest>(
        _ change: Change, consistency: WriteConsistency = .strong, for request: ClientRequest
    ) async throws(S3Error) -> Change.Reply {
        let reply: Change.Reply
        do throws(EngineError) { reply = try await write(change, consistency: consistency) } catch {
            throw S3Error(error, for: request)
        }
        if case .eventual = consistency,
            (reply as? PutObjectResult)?.isEventual == true || (reply as? DeleteObjectResult)?.isEventual == true
        {
            request.noteEventualWrite()
        }
        return reply
    }

    /// As `commit`, but throws if the request id is the reason for a refusal, which is then about none of the changes.
    package func commitOnce(_ changes: [MetadataChange]) async throws(EngineError) -> TransactionOutcome {
        let outcome = try await commit(changes)
        if case .refused(_, let error) = outcome, error.code == .repeatedRequest || error.code == .idempotencyMismatch {
            throw error
        }
        return outcome
    }

    /// The write that makes an account's changes, unless its records differ from these by then.
    func changeAccess(_ changes: [AccessChange], of owner: AccessOwner, in records: AccessRecords) -> ChangeAccess {
        ChangeAccess(expected: records.versions?[AccessScope(owner)], changes: changes, owner: owner)
    }

    /// The public access block of the account that owns the request's bucket. The request's write fails if it has changed by then.
    package func accountBlock(guarding request: inout ClientRequest) -> PublicAccessBlock {
        let (records, owner) = (accessRecords, request.bucketOwner)
        request.right?.add(AccessGrounds([records.ground(PublicAccessBlock.recordKey(account: owner))]))
        return records.publicAccessBlock(of: owner) ?? []
    }

    /// Waits until this node has every write that the cluster has acknowledged.
    package func awaitNewest() async throws(S3Error) {
        do throws(EngineError) { _ = try await awaitRead(.linearizable) } catch { throw S3Error(error) }
    }
}
