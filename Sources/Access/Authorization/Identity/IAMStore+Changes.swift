import Engines
package import IAM
import MetadataState

/// What is kept in the access records besides what IAM keeps there, and how any of it is changed.
extension IAMStore {
    /// See `AccessEditor.edit`. `priority` and `grounds` are those of the last decision.
    func changing<Answer>(
        of owner: AccessOwner = .cluster, isUrgent: Bool = true, priority: @autoclosure () -> SpacePriority = .ordinary,
        _ decide: (AccessRecords) async throws(IAMError) -> (Answer, [AccessChange]), grounds: () -> AccessGrounds? = { nil }
    ) async throws(IAMError) -> Answer {
        typealias Edit = AccessEditor<Engine>.Edit<Result<Answer, IAMError>>
        let result: Result<Answer, IAMError>
        do throws(EngineError) {
            result = try await editor.edit(recordsOf: owner, isUrgent: isUrgent) { records async -> Edit in
                do throws(IAMError) {
                    let (answer, decided) = try await decide(records)
                    var changes = decided
                    // Release 1.0.0 cannot have deleted a key from a state that gets its first sealing key now.
                    if records[SecretSealer.recordKey] == nil, changes.contains(where: { $0.key == SecretSealer.recordKey }) {
                        changes.append(AccessChange(key: IAMDirectory.bootstrapUpgradeKey, value: []))
                    }
                    return Edit(answer: .success(answer), changes: changes, grounds: grounds(), priority: priority())
                } catch { return Edit(answer: .failure(error)) }
            }
        } catch {
            if error.code == .limitExceeded { throw IAMError("LimitExceeded", 409, error.detail) }
            guard error.code == .accessChanged else { throw IAMError(S3Error(error)) }
            throw IAMError(
                "ConcurrentModification", 409,
                "The request was rejected because multiple requests to change this object were submitted simultaneously. "
                    + "Please try again.")
        }
        return try result.get()
    }

    func newestRecords() async throws(IAMError) -> AccessRecords {
        do throws(EngineError) { _ = try await engine.awaitRead(.linearizable) } catch { throw IAMError(S3Error(error)) }
        return engine.accessRecords
    }

    // MARK: The master key

    /// Whether this node's newest state has secret keys of users that none of its master keys opens. It needs no quorum.
    package var isMasterKeyMissing: Bool {
        do throws(S3Error) {
            _ = try sealer.key(in: engine.accessRecords)
            return false
        } catch { return true }
    }

    /// Has the present master key open the secret keys of users, if there are any: it may be another one since the last start of the node.
    /// - Returns: whether it did not before.
    /// - Throws: `.masterKeyMissing` if no master key of this node opens them.
    package func renewSealingKey() async throws(IAMError) -> Bool {
        try await changing(priority: .revoking) { records throws(IAMError) in
            var keys = sealer.retiredKeys(in: records)
            if records[SecretSealer.recordKey] != nil {
                do throws(S3Error) { keys.append(try sealer.keyToSeal(in: records)) } catch { throw IAMError(error) }
            }
            let changes = Array(keys.compactMap(\.change).suffix(AccessLimits.changeCountMax))
            return (!changes.isEmpty, changes)
        }
    }

    /// For a state whose master key is lost: all access keys and sessions that it has are dead from now on, and new ones can be made.
    /// The old record is kept, so that encrypted objects open again if the master key turns up.
    package func resetSealingKey() async throws(IAMError) {
        try await changing(priority: .revoking) { records throws(IAMError) in
            let retired = records[SecretSealer.recordKey].map(SecretSealer.retiring)
            do throws(S3Error) { return ((), [retired, try sealer.newKey().change].compactMap { $0 }) } catch {
                throw IAMError(error)
            }
        }
    }
}
