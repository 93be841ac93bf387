import Backup
import BodyIdentity
import BodyReplication
import Engines
import MetadataState
import NIOCore
import NIOPosix
import Raft
import ReplicaCore

/// Sends the members what they need for a restore: the bodies that they lack, and then the state.
struct RestoreSender: Sendable {
    /// Bytes that are read at once.
    private static let chunkByteCount = 256 << 10
    /// What a body's file takes beyond its content: a block of the file system.
    private static let bodyOverheadByteCount: UInt64 = 4 << 10
    /// Sent bodies that a failed restore deletes at once. The search for orphans finds the others.
    static let discardCountMax = 100_000
    private static let tooFewReceivers = RestoreError.refused(
        EngineError(.unavailable, "too few members have received the data that the snapshot needs"))

    let target: any RestoreTarget
    let saved: ExportedState
    let pageBodyCount: Int
    let threads: NIOThreadPool
    /// These two report the progress.
    let enter: @Sendable (RestoreProgress.Phase, _ byteCount: UInt64) -> Void
    let did: @Sendable (_ byteCount: Int) -> Void

    func prepareBodies(
        _ file: OpenedBackup, _ base: OpenedBackup?, damaged: Set<BodyID>, _ attempt: inout RestoreAttempt
    ) async throws(RestoreError) {
        let (missingCount, lacking) = try await countMissing(&attempt)
        let keepers = attempt.members
        try await target.requireRoom { member in
            let byteCount = keepers.contains(member) ? lacking[member, default: 0] + file.stateByteCount : 0
            return NodeRoom.Need(stateByteCount: file.stateByteCount, bodyByteCount: byteCount)
        }
        enter(.sending, file.header.savedBodies.bytes + file.stateByteCount)
        if file.header.hasBodies {
            try await sendBodies(of: file, base, damaged: damaged, &attempt)
        }
        // What was sent counts only on members that say that they delete nothing.
        if missingCount > 0, try await countMissing(&attempt).count > 0 { throw Self.tooFewReceivers }
    }

    /// - Parameter accessIndex: see `StateReplacement.accessIndex`.
    /// - Returns: the size of the state that was sent.
    func prepareState(
        _ file: OpenedBackup, isAmended: Bool, accessIndex: LogIndex, _ attempt: inout RestoreAttempt
    ) async throws(RestoreError) -> UInt64 {
        let proven = try await blocking { () throws(BackupError) in
            isAmended ? try saved.repack(file) : file
        }
        let body = try await sendState(of: proven, &attempt)
        guard try await ask(about: [body.id], &attempt).missing.isEmpty else { throw Self.tooFewReceivers }
        attempt.prepared(
            body, snapshot: file.end.digest, index: LogIndex(file.header.index), digest: proven.header.digest,
            accessIndex: accessIndex)
        return body.length
    }

    /// Visits the bodies that the saved state names, in order, and says whether a quorum lacks each, and who does.
    /// Those marked as lost need none.
    private func forEachBody(
        _ attempt: inout RestoreAttempt,
        _ visit: (StoredBody, _ isMissing: Bool, _ lackers: [NodeID]) async throws(RestoreError) -> Void
    ) async throws(RestoreError) {
        var last: BodyID?
        while true {
            let page = try await blocking { [last] () throws(BackupError) in
                try saved.bodies(after: last, countMax: pageBodyCount)
            }
            if page.isEmpty { return }
            let (absent, answers) = try await ask(about: page.map(\.id), &attempt)
            let marked = try await blocking { () throws(BackupError) in try saved.markedLost(among: absent) }
            let (missing, skipped) = (Set(absent), Set(marked))
            if Task.isCancelled { throw .stopped }
            for (place, body) in page.enumerated() where !skipped.contains(body.id) {
                try await visit(body, missing.contains(body.id), answers.filter { !$0.holds[place] }.map(\.node))
            }
            last = page.last?.id
        }
    }

    /// - Returns: how many bodies no quorum has, and the bytes that each member lacks.
    private func countMissing(
        _ attempt: inout RestoreAttempt
    ) async throws(RestoreError) -> (count: Int, lacking: [NodeID: UInt64]) {
        var (count, lacking) = (0, [NodeID: UInt64]())
        try await forEachBody(&attempt) { body, isMissing, lackers async throws(RestoreError) in
            if isMissing { count += 1 }
            for member in lackers { lacking[member, default: 0] += body.length + Self.bodyOverheadByteCount }
        }
        return (count, lacking)
    }

    /// - Returns: those that no quorum has, and what the members have said.
    private func ask(
        about ids: [BodyID], _ attempt: inout RestoreAttempt
    ) async throws(RestoreError) -> (missing: [BodyID], answers: [(node: NodeID, holds: [Bool])]) {
        let answers = await target.holdings(ids, of: attempt.members, for: attempt.id)
        let missing = attempt.heard(answers, about: ids)
        guard !attempt.hasTooManyHolders else {
            throw .refused(
                EngineError(.unavailable, "the bodies are on too many different sets of members; wait for repairs"))
        }
        return (missing, answers)
    }

    /// Sends those that a quorum lacks, or that the members cannot read.
    /// Each file has its bodies in the same order as the state, so it is read once.
    private func sendBodies(
        of file: OpenedBackup, _ base: OpenedBackup?, damaged: Set<BodyID>,
        _ attempt: inout RestoreAttempt
    ) async throws(RestoreError) {
        let fileReader = BackupReader(file, damaged: damaged, threads: threads)
        let baseReader = base.map { BackupReader($0, damaged: damaged, threads: threads) }
        var inBase = BodyInventory.Cursor(file.header.base?.inventory)
        var sent = attempt.sent
        defer { attempt.sent = sent }
        try await forEachBody(&attempt) { body, isMissing, _ async throws(RestoreError) in
            if damaged.contains(body.id) { return }
            if !isMissing, await (try? target.bodyStore.makeReader(for: .backup).verify(body, 0..<body.length)) != nil {
                return did(Int(clamping: body.length))
            }
            if isMissing, sent.count < Self.discardCountMax { sent.append(body.id) }
            try await send(body, from: inBase.contains(body.id) ? baseReader ?? fileReader : fileReader)
        }
    }

    private func send(_ body: StoredBody, from reader: BackupReader) async throws(RestoreError) {
        var found: StoredBody?
        repeat {
            do throws(BackupError) { found = try await reader.nextBody() } catch { throw RestoreError(error) }
        } while found != nil && found != body
        guard found != nil else {
            throw .refused(EngineError(.unavailable, "too few members have the body \(body.id), and the file lacks it"))
        }
        _ = try await send(copyOf: body.id) { () async throws(RestoreError) -> [UInt8]? in
            do throws(BackupError) { return try await reader.read() } catch { throw RestoreError(error) }
        }
    }

    private func sendState(
        of file: OpenedBackup, _ attempt: inout RestoreAttempt
    ) async throws(RestoreError) -> StoredBody {
        var offset: UInt64 = 0
        let body = try await send(copyOf: nil) { [self] () async throws(RestoreError) in
            let (place, count) = (offset, Int(min(UInt64(Self.chunkByteCount), file.stateByteCount - offset)))
            guard count > 0 else { return nil }
            let bytes = try await blocking { () throws(BackupError) in try file.bytes(at: place, byteCount: count) }
            guard bytes.count == count else {
                throw .file(.cutShort(path: file.path, byteCount: place, expected: file.header.fileByteCount))
            }
            offset += UInt64(count)
            return bytes
        }
        // First, because it is the largest and a member takes only so many ids to discard.
        attempt.sent.insert(body.id, at: 0)
        return body
    }

    /// - Parameter id: nil: a new body.
    private func send(
        copyOf id: BodyID?, _ read: () async throws(RestoreError) -> [UInt8]?
    ) async throws(RestoreError) -> StoredBody {
        let writer: any ObjectBodyWriter
        do throws(EngineError) { writer = try await target.makeWriter(restoring: id) } catch { throw .refused(error) }
        do throws(RestoreError) {
            while let bytes = try await read() {
                if Task.isCancelled { throw .stopped }
                do throws(EngineError) { try await writer.write(ByteBuffer(bytes: bytes)) } catch { throw .refused(error) }
                did(bytes.count)
            }
            do throws(EngineError) { return try await writer.finish().body } catch { throw .refused(error) }
        } catch {
            await writer.abort()
            throw error
        }
    }

    private func blocking<Value: Sendable>(
        _ work: @escaping @Sendable () throws(BackupError) -> Value
    ) async throws(RestoreError) -> Value {
        do throws(BackupError) { return try await BackupError.blocking(on: threads, work) } catch { throw RestoreError(error) }
    }
}
