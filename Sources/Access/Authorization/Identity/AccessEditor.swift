import Engines
import Fairness
import MetadataState

/// Writes changes of the access records, so that each one gets through however busy its account is.
///
/// A change is refused if the account's records have changed since it was decided. A follower would always lose that race against a
/// busy leader. An editor that has lost therefore joins the account's `EditorQueue`, and all editors take turns until that is empty.
final class AccessEditor<Engine: ObjectEngine>: Sendable {
    struct Edit<Answer> {
        var answer: Answer
        var changes: [AccessChange] = []
        /// Of the caller's right, which may rest on another account's records.
        var grounds: AccessGrounds?
        var priority = SpacePriority.ordinary
    }

    /// The first of a queue loses at most once to each editor that joins it.
    private static var attemptCountMax: Int { 256 }

    private let engine: Engine
    private let id = (0..<EditorQueue.idByteCount).map { _ in UInt8.random(in: .min ... .max) }
    private let workers = AccountWorkers()

    init(_ engine: Engine) { self.engine = engine }

    /// Writes what is decided on the newest records, and decides again if the owner's have changed by then.
    /// - Parameter isUrgent: it goes ahead of the changes that wait on this node.
    /// - Throws: `.accessChanged` if it gives up.
    func edit<Answer>(
        recordsOf owner: AccessOwner, isUrgent: Bool, _ decide: (AccessRecords) async -> Edit<Answer>
    ) async throws(EngineError) -> Answer {
        _ = try await engine.awaitRead(.linearizable)
        var decided = engine.accessRecords
        var edit = await decide(decided)
        if edit.changes.isEmpty { return edit.answer }
        // Also for joining and leaving the queue, even if nothing is left to change by then.
        let priority = edit.priority
        // Changes of one node that share a version would only refuse each other.
        let worker = workers[owner.name]
        await worker.lock.lock(isUrgent: isUrgent)
        defer { worker.lock.unlock() }
        var lostTime = Duration.zero
        for attempt in 0..<Self.attemptCountMax {
            let hasLost = (attempt > 1 || lostTime > .seconds(1)) && owner != .cluster
            // This node has applied the change that was faster, so there is no need to ask the leader.
            let records = try await awaitTurn(of: owner, hasLost: hasLost, lostTime: lostTime, priority, worker)
            let start = ContinuousClock.now
            if attempt > 0 || records.version != decided.version {
                decided = records
                edit = await decide(records)
            }
            let changes = edit.changes + EditorQueue(of: owner, in: records).advancing
            if changes.isEmpty { return edit.answer }
            var request = engine.changeAccess(changes, of: owner, in: records)
            if let grounds = edit.grounds { request.cause = ChangeCause(actor: "", grounds: grounds) }
            if try await write(request, edit.changes.isEmpty ? priority : edit.priority) { return edit.answer }
            lostTime += start.duration(to: .now)
        }
        throw EngineError(.accessChanged)
    }

    /// - Returns: records in which the queue is empty, or has this editor first.
    private func awaitTurn(
        of owner: AccessOwner, hasLost: Bool, lostTime: Duration, _ priority: SpacePriority, _ worker: AccountWorker
    ) async throws(EngineError) -> AccessRecords {
        var seen: (version: CommitPosition?, time: ContinuousClock.Instant) = (nil, .now)
        while true {
            let records = engine.accessRecords
            let queue = EditorQueue(of: owner, in: records)
            if queue.ids.isEmpty ? !hasLost : queue.ids[0] == id { return records }
            let version = records.versions?[AccessScope(owner)]
            if version != seen.version { seen = (version, .now) }
            if !queue.ids.contains(id) {
                let ticket = EditorQueue.ticket(of: id, lostTime: lostTime)
                var joining = ChangeAccess(expected: nil, changes: [AccessChange(key: queue.key, value: ticket)], owner: owner)
                (joining.appends, joining.priority) = (true, priority)
                try await engine.write(joining)
            } else if seen.time.duration(to: .now) > queue.patience {
                _ = try await write(engine.changeAccess(queue.advancing, of: owner, in: records), priority)
            } else {
                await worker.pause(for: .milliseconds(2))
            }
        }
    }

    /// - Returns: whether the records were still as expected.
    private func write(_ request: ChangeAccess, _ priority: SpacePriority) async throws(EngineError) -> Bool {
        var request = request
        request.priority = priority
        do throws(EngineError) { try await engine.write(request) } catch {
            guard error.code == .accessChanged else { throw error }
            return false
        }
        return true
    }
}

/// The editors that wait to change an account's records. It only orders them: versions keep their changes correct.
private struct EditorQueue {
    static let idByteCount = 7

    let key: String
    /// Each has the extra seconds that its editor needs for a turn, and then that editor's id.
    private let tickets: [[UInt8]]

    init(of owner: AccessOwner, in records: AccessRecords) {
        key = owner.name + "/editors"
        let (bytes, size) = (records[key] ?? [], 1 + Self.idByteCount)
        tickets = stride(from: 0, to: bytes.count, by: size).map { Array(bytes[$0...].prefix(size)) }
    }

    /// - Parameter lostTime: how long the editor's refused attempts took. A node that lags needs as long for the next one.
    static func ticket(of id: [UInt8], lostTime: Duration) -> [UInt8] { [UInt8(min(lostTime.components.seconds, 27))] + id }

    var ids: [[UInt8]] { tickets.map { Array($0.dropFirst()) } }

    /// If the first does nothing for so long, its node has probably stopped.
    var patience: Duration { .seconds(3 + Int(tickets.first?.first ?? 0)) }

    /// Removes the first, if there is one.
    var advancing: [AccessChange] {
        if tickets.isEmpty { return [] }
        return [AccessChange(key: key, value: tickets.count == 1 ? nil : Array(tickets.dropFirst().joined()))]
    }
}
