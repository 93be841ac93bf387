import Fairness
package import MetadataState
import Synchronization

/// Finds out whether the leader still accepts the caller of a keep-alive. Unlike a linearizable read, this does not wait for the
/// entries that this node lacks, so leases survive on a follower that is far behind.
package final class CallerChecks: Sendable {
    package typealias Judge = @Sendable (LeaseReference) async -> Bool

    private static let valid = LeaseTime(ttlMilliseconds: 1)

    private let engine: any CoordinatedEngine
    private let versions = LeaseQueue(pause: .zero)
    private let verdicts = LeaseQueue(pause: .zero)
    private let judge = Mutex<Judge?>(nil)

    init(_ engine: any CoordinatedEngine) { self.engine = engine }

    /// - Parameter judge: decides by the access records that this node has.
    package func answer(with judge: @escaping Judge) { self.judge.withLock { $0 = judge } }

    /// - Parameter caller: one that this node accepts.
    /// - Returns: false if the leader refuses the caller or does not answer. The log must then decide.
    package func leaderAccepts(_ caller: LeaseReference) async -> Bool {
        guard !engine.isInCharge, engine.runs(.safeDefaults), let link = engine.leaderLink else { return false }
        // Usually both have the same records, and one short question serves all callers.
        let version = await versions.times(of: [caller]) { callers in
            let version = await link.ask(LeaseQuestion(callers: []))?.times.first
            return version.map { .success(Array(repeating: $0, count: callers.count)) } ?? .failure(.cutOff)
        }
        guard case .success(let version) = version else { return false }
        if version == [accessVersion] { return true }
        let verdict = await verdicts.times(of: [caller]) { callers in
            var (rest, found) = (Array(Set(callers))[...], [LeaseReference: LeaseTime]())
            while !rest.isEmpty {
                let part = Array(rest.prefix(LeaseQuestion.callerCountMax))
                guard let answer = await link.ask(LeaseQuestion(callers: part)) else { return .failure(.cutOff) }
                found.merge(zip(part, answer.times)) { first, _ in first }
                rest = rest.dropFirst(part.count)
            }
            return .success(callers.map { found[$0] ?? LeaseTime() })
        }
        return (try? verdict.get()) == [Self.valid]
    }

    /// On the leader. Without callers, the answer is the version of its access records.
    func answer(_ callers: [LeaseReference]) async -> LeaseAnswer? {
        let isNewest = try? await engine.read(.linearizable) { _ throws(MetadataReadError) in true }
        guard isNewest == true else { return nil }
        if callers.isEmpty { return LeaseAnswer(times: [accessVersion]) }
        guard let judge = judge.withLock({ $0 }) else { return nil }
        var verdicts: [LeaseTime] = []
        for caller in callers { verdicts.append(await judge(caller) ? Self.valid : LeaseTime()) }
        return LeaseAnswer(times: verdicts)
    }

    private var accessVersion: LeaseTime {
        let version = engine.publication.accessRecords.version
        return LeaseTime(ttlMilliseconds: version?.index ?? 0, remainingMilliseconds: UInt64(version?.offset ?? 0))
    }
}
