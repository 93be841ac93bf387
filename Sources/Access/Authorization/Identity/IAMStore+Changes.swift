import Engines
package import IAM
import MetadataState

/// What is kept in the access records besides what IAM keeps there, and how any of it is changed.
extension IAMStore {
    /// So often another node may be faster before a change gives up.
    private static var attemptCountMax: Int { 64 }
    private static var notePrefix: String { "note/" }

    /// Writes what is decided on the newest records, and decides once more if the owner's are others by then.
    func changing<Answer>(
        of owner: AccessOwner = .cluster, _ decide: (AccessRecords) async throws(IAMError) -> (Answer, [AccessChange])
    ) async throws(IAMError) -> Answer {
        var records = try await newestRecords()
        var (answer, changes) = try await decide(records)
        if changes.isEmpty { return answer }
        // Changes of one node that share a version would only refuse each other.
        let turn = workers[(engine.canStore(.accessScopes) ? owner : .cluster).name].turn
        await turn.lock()
        defer { turn.unlock() }
        for attempt in 0..<Self.attemptCountMax {
            if attempt > 0 || engine.accessRecords.version != records.version {
                // This node has applied the change that was faster, so there is no need to ask the leader.
                records = engine.accessRecords
                (answer, changes) = try await decide(records)
            }
            if try await write(changes, of: owner, in: records) { return answer }
        }
        throw IAMError(
            "ConcurrentModification", 409,
            "The request was rejected because multiple requests to change this object were submitted simultaneously. "
                + "Please try again.")
    }

    private func newestRecords() async throws(IAMError) -> AccessRecords {
        do throws(EngineError) { _ = try await engine.awaitRead(.linearizable) } catch { throw IAMError(S3Error(error)) }
        return engine.accessRecords
    }

    /// - Returns: whether the records were still those.
    private func write(_ changes: [AccessChange], of owner: AccessOwner, in records: AccessRecords) async throws(IAMError)
        -> Bool
    {
        if changes.isEmpty { return true }
        do throws(EngineError) {
            try await engine.write(engine.changeAccess(changes, of: owner, in: records))
            return true
        } catch {
            if error.code == .accessChanged { return false }
            if error.code == .limitExceeded { throw IAMError("LimitExceeded", 409, error.detail) }
            throw IAMError(S3Error(error))
        }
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
        try await changing { records throws(IAMError) in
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
        try await changing { records throws(IAMError) in
            let retired = records[SecretSealer.recordKey].map(SecretSealer.retiring)
            do throws(S3Error) { return ((), [retired, try sealer.newKey().change].compactMap { $0 }) } catch {
                throw IAMError(error)
            }
        }
    }

    // MARK: Notes

    /// Names that somebody has noted, and that no call of IAM's API reaches; of the newest state.
    package func notes() async throws(IAMError) -> Set<String> {
        var names: Set<String> = []
        try await newestRecords().forEach(withPrefix: Self.notePrefix) { key, _ in
            names.insert(String(Substring(key.utf8.dropFirst(Self.notePrefix.utf8.count))))
        }
        return names
    }

    package func setNote(_ name: String, _ isThere: Bool) async throws(IAMError) {
        let key = Self.notePrefix + name
        try await changing { records throws(IAMError) in
            let change = AccessChange(key: key, value: isThere ? [] : nil)
            return ((), (records[key] != nil) == isThere ? [] : [change])
        }
    }
}
