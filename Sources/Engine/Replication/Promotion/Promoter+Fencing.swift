import Engines
import Logging
import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import Synchronization

/// How news of the operator's decisions travel: in calls, in their answers, and through the outside stores. `MemberReport` decides
/// what follows from them.
extension Promoter {
    func heed(_ news: [News]) async {
        // Most news change nothing, and must not get in the way of a step.
        guard let start = await onLoop({ $0.replica.local.start }), let before = await report(),
            let expected = before.reaction(hearing: news, start: start)
        else { return }
        var heard = news
        if case .superseded = expected.standing, before.isRunning, before.leader != before.node {
            // A node that lags may not know yet that its cluster was reinstated. Asking saves it a restart.
            let members = before.members.filter { !before.readers.contains($0.node) }
            heard += await survey(members, timeoutMilliseconds: settings.consultMilliseconds).map(\.news)
        }
        await exclusively { own in
            guard let next = own.reaction(hearing: heard, start: start) else { return nil }
            try await adopt(next, own)
            return nil
        }
    }

    func adopt(_ next: Stance, _ own: MemberReport) async throws {
        do {
            try await record(next.fence)
            if next.standing != own.standing { try await record(next.standing) }
        } catch {
            // A superseded node stops and passes the news on, even if its disk cannot record them.
            if case .superseded(let successor) = next.standing {
                node.promotion.values.withLock { $0.stance = next }
                await halt(.superseded(successor))
            }
            throw error
        }
    }

    func inquire(of member: NodeID) async {
        guard let own = await report() else { return }
        // A follower leaves this to its leader. While it catches up, it may not know yet that the other cluster was abandoned.
        guard own.leader == nil || own.leader == own.node else { return }
        await heed(await survey(own.members.filter { $0.node == member }).map(\.news))
    }

    var workers: [Worker] { [noticeWorker, node.probeWorker, decisionWorker, abandonmentWorker, storeNoticeWorker] }

    private var noticePeriod: Duration { .milliseconds(settings.noticeMilliseconds) }

    private var noticeWorker: Worker {
        Worker("fence-notices", WorkerSchedule(every: noticePeriod)) { _ in
            let round = await onLoop { node -> (own: MemberReport, audience: [Member])? in
                let topology: Topology = node.replica.local.topology
                if node.promotion.stance == Stance(), topology.epoch == .zero, topology.predecessors.isEmpty { return nil }
                let own = node.memberReport()
                return (own, node.replica.local.audience(as: own))
            }
            guard case let (own, audience)?? = round else { return .idle }
            await heed([])
            _ = await survey(audience, telling: own.news) { await heed([$0.news]) }
            return .idle
        }
    }

    /// Commits the epoch of an operator's decision. Writes wait for this, so it tries again quickly.
    private var decisionWorker: Worker {
        Worker("fence-epoch", WorkerSchedule(every: noticePeriod)) { context in
            let pause = settings.noticeMilliseconds
            guard node.fence.decided != nil, let epoch = await report()?.pendingEpoch else { return .idle }
            // Cancellation does not end this call, so it must be short.
            if await node.ask(.changeTopology(.raiseEpoch(epoch)), timeoutMilliseconds: UInt64(pause)) == .done {
                node.logger.notice("The cluster serves under a new epoch", metadata: ["epoch": "\(epoch)"])
                return .idle
            }
            context.fail("the new epoch could not be committed")
            return .wait(.milliseconds(pause / 5))
        }
    }

    /// Puts what `reinstate` has abandoned into the replicated state, once there is a leader. It may have no epoch.
    private var abandonmentWorker: Worker {
        Worker("fence-abandoned", WorkerSchedule(every: noticePeriod), state: Array(node.promotion.stance.ignored)) {
            left, context in
            guard let cluster = left.first else { return .finished }
            guard await onLoop({ $0.replica.local.topology.abandoned.contains(cluster) }) == false else {
                left.removeFirst()
                return .again
            }
            // Cancellation does not end this call, so it must be short.
            let command = OperatorCommand.changeTopology(.abandon(cluster))
            if await node.ask(command, timeoutMilliseconds: UInt64(settings.noticeMilliseconds)) == .done {
                node.logger.notice("All members now ignore the abandoned cluster", metadata: ["cluster": "\(cluster)"])
            } else {
                context.fail("the abandoned cluster could not be recorded")
            }
            return .idle
        }
    }

    /// The stores may be all that two sites can both reach.
    private var storeNoticeWorker: Worker {
        let period = Duration.milliseconds(settings.storeNoticeMilliseconds)
        let first = (served: Mandate?.none, due: engine.workers.clock.now)
        return Worker("fence-stores", WorkerSchedule(every: min(noticePeriod, period)), state: first) { round, context in
            // A new mandate ends the wait, because the other cluster may accept writes until it is in the stores.
            guard node.fence.served != round.served || context.clock.now >= round.due else { return .notDue }
            round.served = node.fence.served
            await exchangeMandatesThroughStores()
            round.due = context.clock.now + period
            return .idle
        }
    }

    private func exchangeMandatesThroughStores() async {
        guard let own = await report(), let cluster = own.cluster,
            let family = await onLoop({ $0.replica.local.topology.family(of: cluster) })
        else { return }
        let keys = await engine.outside.exchangeMandates(own.news.fence.served?.key, family: "\(family)")
        if let highest = keys.compactMap({ Mandate(key: $0) }).max() { await heed([News(Fence(served: highest))]) }
    }
}
