import AdminDocuments
import Replication
import Synchronization

/// Asks the leader how its mirrors are.
///
/// The last answer is shared for a moment, since any caller of the status page could otherwise cause a connection with each request.
final class LeaderMirrors: Sendable {
    private static let lifetime = Duration.seconds(1)
    /// The status page must answer even while the leader does not.
    private static let patienceMilliseconds: Int64 = 2000

    private typealias Answer = (mirrors: [MirrorDocument]?, time: ContinuousClock.Instant)
    private let latest = Mutex<Task<Answer, Never>?>(nil)

    /// Nil: no leader has answered.
    func recent(in cluster: ReplicatedEngine) async -> [MirrorDocument]? {
        let known = latest.withLock { $0 }
        if let answer = await known?.value, answer.time.duration(to: .now) < Self.lifetime { return answer.mirrors }
        let asking = latest.withLock { latest in
            if latest == known { latest = Task<Answer, Never> { (await Self.ask(in: cluster), .now) } }
            return latest
        }
        return await asking?.value.mirrors
    }

    static func ask(in cluster: ReplicatedEngine) async -> [MirrorDocument]? {
        guard let leader = await cluster.clusterStatus().leaderId,
            let answer = await cluster.reportsOfPeers(timeoutMilliseconds: patienceMilliseconds, where: { $0 == leader }).first,
            let status = try? AdminJSON.decode(DiagnosisDocument.Report.self, answer).status, status.leaderId == leader
        else { return nil }
        return status.mirrors ?? []
    }
}
