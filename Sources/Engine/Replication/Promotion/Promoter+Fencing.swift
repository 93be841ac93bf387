import Engines
import Logging
import MetadataState
import Raft
import ReplicaCore
import Synchronization

/// How the nodes of a superseded cluster learn of it: they are told, they ask a member that has turned them away, or they find a
/// notice in an outside store.
extension Promoter {
    func heed(_ notices: [Succession]) async {
        // Most notices change nothing, and must not get in the way of a step.
        guard let start = await onLoop({ $0.replica.local.start }), let before = await report(),
            before.reaction(to: notices, start: start) != nil
        else { return }
        await exclusively { own in
            guard let next = own.reaction(to: notices, start: start) else { return nil }
            if case .superseded = next { node.promotion.values.withLock { $0.supersedingNotices = notices } }
            try await adopt(next)
            return nil
        }
    }

    /// A superseded node stops even if its disk cannot record that.
    private func adopt(_ standing: Standing) async throws {
        do { try await record(standing) } catch {
            if case .superseded(let successor) = standing { await halt(.superseded(successor)) }
            throw error
        }
    }

    func inquire(of member: NodeID) async {
        guard let own = await report(), own.version >= .sites else { return }
        // A follower leaves this to its leader. While it catches up, it may not know yet that the other cluster was abandoned.
        guard own.leader == nil || own.leader == own.node else { return }
        await heed(await survey(own.members.filter { $0.node == member }, .survey).flatMap(\.notices))
    }

    /// Runs until it is cancelled. A cluster that was never promoted makes no calls.
    func exchangeNotices() async {
        repeat {
            if let notices = node.promotion.values.withLock({ $0.supersedingNotices }) {
                // The old cluster may have gained members, even a quorum of them, that the survivors never heard of.
                _ = await survey(await report()?.members ?? [], .announce(notices))
            } else if case .frozen = node.promotion.standing {
                await lookAround()
            } else if let former = await onLoop({ $0.replica.local.formerMembers }) {
                await tell(former)
            }
        } while (try? await Task.sleep(for: .milliseconds(settings.noticeMilliseconds))) != nil
    }

    private func tell(_ former: [Member]) async {
        node.promotion.values.withLock { values in
            values.rivals = values.rivals.filter { rival in former.contains { $0.node == rival.key } }
        }
        guard !former.isEmpty, let own = await report() else { return }
        let reports = await survey(former, .announce(own.notices))
        for other in reports {
            let rival = own.isRival(of: other) ? other.cluster : nil
            if let rival, !node.rivals.contains(rival) {
                node.logger.critical(
                    "Another site runs as a separate cluster, and both accept writes: keep one, and rejoin or replace the nodes of the other",
                    metadata: ["cluster": "\(rival)", "node": "\(other.node)"])
            }
            node.promotion.values.withLock { $0.rivals[other.node] = rival }
        }
        await heed(reports.flatMap(\.notices))
    }

    /// Puts what `reinstate` has abandoned into the replicated state, once there is a leader.
    func recordAbandoned() async {
        for cluster in node.promotion.ignored {
            while await onLoop({ $0.replica.local.topology.abandoned.contains(cluster) }) == false {
                // Cancellation does not end this call, so it must be short.
                let command = OperatorCommand.changeTopology(.abandon(cluster))
                if await node.ask(command, timeoutMilliseconds: UInt64(settings.noticeMilliseconds)) == .done {
                    node.logger.notice("All members now ignore the abandoned cluster", metadata: ["cluster": "\(cluster)"])
                }
                guard (try? await Task.sleep(for: .milliseconds(settings.noticeMilliseconds))) != nil else { return }
            }
        }
    }

    /// A frozen node asks whether a promotion has become final without it.
    private func lookAround() async {
        guard let own = await report() else { return }
        let others = await survey(own.members + own.standing.survivors, .survey)
        await heed(others.flatMap(\.notices))
    }

    /// Runs until it is cancelled. The stores may be all that two sites can both reach.
    func exchangeNoticesThroughStores() async {
        var posted: Set<SuccessionNotice> = []
        repeat {
            guard let own = await report(), let cluster = own.cluster, own.version >= .sites,
                own.standing.stopReason(in: cluster) == nil
            else { continue }
            let due =
                own.notices.map {
                    SuccessionNotice(
                        predecessor: "\($0.predecessor)", successor: "\(cluster)", forkIndex: $0.fork.index.rawValue)
                } + own.ignored.map { SuccessionNotice(predecessor: "\(cluster)", successor: "\($0)", forkIndex: nil) }
            // The newest first, so that a reader of an older one can tell whether it comes from a cluster that it has abandoned.
            for notice in due.reversed() where !posted.contains(notice) {
                if await engine.outside.post(notice) { posted.insert(notice) }
            }
            guard let notice = await engine.outside.notice(about: "\(cluster)"), let successor = UInt64(notice.successor),
                !own.ignored.contains(ClusterID(successor))
            else { continue }
            await exclusively { own in
                // This notice does not name the survivors, so a node that has frozen meanwhile waits for a call.
                if own.standing.stopReason(in: cluster) == nil { try await adopt(.superseded(by: ClusterID(successor))) }
                return nil
            }
        } while (try? await Task.sleep(for: .milliseconds(settings.storeNoticeMilliseconds))) != nil
    }
}
