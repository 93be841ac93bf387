import BodyReplication
import Engines
import MetadataState
import NIOCore
import PeerTransport
package import PromotionCore
package import Raft
import ReplicaCore
import Synchronization

/// Drives a promotion from the node that the operator has called. `Promotion` decides, and each survivor performs its own steps
/// (`Promoter+Steps`).
struct Promoter: Sendable {
    /// Rehearse, freeze, rehearse again, found; and room for a concurrent call that gets in between.
    private static let roundCountMax = 6

    let engine: ReplicatedEngine

    var node: RaftNode { engine.node }
    var settings: PromotionSettings { node.configuration.promotion }

    func promote(_ survivors: [NodeID], acceptsLoss: Bool, skipsClaim: Bool) async throws(PromotionRefusal) -> PromotionOutcome
    {
        var rehearsed: (founder: NodeID, end: LogEnd, loss: PromotionLoss)?
        for _ in 0..<Self.roundCountMax {
            let surveyedAt = BootClock.now
            var age: UInt64 { BootClock.now.milliseconds(since: surveyedAt) }
            guard let own = await report() else { break }
            try Promotion.check(survivors, own)
            let former = own.isTentative ? await onLoop({ $0.replica.local.topology.predecessors.flatMap(\.members) }) : nil
            let others = await survey(own.members + (former ?? []))
            let promotion = try Promotion(survivors: survivors, own: own, others: others)
            let (founder, reports) = (promotion.founder, [own] + others)
            switch promotion.step {
            case .done: return PromotionOutcome(.done, promotion)
            case .wait: return PromotionOutcome(.underWay, promotion)
            case .follow(let nodes, _):
                if acceptsLoss { try await askToFollow(nodes, promotion, reports) }
                return PromotionOutcome(.underWay, promotion)
            case .confirm(let made):
                if acceptsLoss { _ = try await ask(made.founder, to: .confirm, promotion, reports) }
                return PromotionOutcome(.underWay, promotion)
            case .recall(let nodes):
                for node in nodes where acceptsLoss { _ = try await ask(node, to: .recall, promotion, reports) }
                return PromotionOutcome(acceptsLoss ? .underWay : .preview, promotion)
            case .freeze, .found: break
            }
            // This also proves that the founder can apply its log, before anything is changed.
            if rehearsed?.founder != founder.node || rehearsed?.end != founder.end {
                let freshUntil = ContinuousClock.now + .milliseconds(settings.surveyMilliseconds)
                guard case .loss(let loss) = try await ask(founder.node, to: .rehearse, promotion, reports) else { break }
                rehearsed = (founder.node, founder.end, loss)
                guard acceptsLoss else { return PromotionOutcome(.preview, promotion, loss: loss, ageMilliseconds: age) }
                // It may have taken long enough for the old site to come back. The decision always gets a new survey.
                if promotion.step == .found || .now > freshUntil { continue }
            }
            guard case .freeze(let nodes) = promotion.step else {
                let outcome = PromotionOutcome(.underWay, promotion, loss: rehearsed?.loss, ageMilliseconds: age)
                let step: PromotionCall.Step = skipsClaim ? .foundWithoutClaim : .found
                _ = try await ask(founder.node, to: step, promotion, reports, keeping: outcome.lastIndex)
                return outcome
            }
            for node in nodes { _ = try await ask(node, to: .freeze, promotion, reports) }
        }
        throw .busy(node.identity.node)
    }

    /// All at once, because each of them first waits for the old members that hang.
    private func askToFollow(_ nodes: [NodeID], _ promotion: Promotion, _ reports: [MemberReport])
        async throws(PromotionRefusal)
    {
        let refusal = await withTaskGroup(of: PromotionRefusal?.self) { group in
            for node in nodes {
                group.addTask {
                    do throws(PromotionRefusal) { _ = try await ask(node, to: .follow, promotion, reports) } catch {
                        return error
                    }
                    return nil
                }
            }
            return await group.reduce(nil) { $0 ?? $1 }
        }
        if let refusal { throw refusal }
    }

    private func ask(
        _ id: NodeID, to step: PromotionCall.Step, _ promotion: Promotion, _ reports: [MemberReport],
        keeping last: LogIndex = .zero
    ) async throws(PromotionRefusal) -> PromotionAnswer {
        guard let member = promotion.pledge.first(where: { $0.node == id }),
            let cluster = reports.first(where: { $0.node == id })?.cluster
        else { throw .unreachable(id) }
        let question = PromotionCall.step(step, of: cluster, survivors: promotion.pledge, keeping: last)
        switch await call(member, question, timeoutMilliseconds: settings.stepMilliseconds) {
        // Without an answer the step may have happened. The next survey tells.
        case nil, .busy?: throw .busy(id)
        case .failed(let reason)?: throw .failed(id, reason)
        case let answer?: return answer
        }
    }

    // MARK: Calls

    /// Nil: the node is closed.
    func report() async -> MemberReport? {
        await onLoop { $0.memberReport() }
    }

    func onLoop<Value: Sendable>(_ body: @escaping @Sendable (RaftNode) -> Value) async -> Value? {
        try? await node.loop.submit { [node] in body(node) }.get()
    }

    /// The reports of the other nodes that answer, sorted by node.
    ///
    /// - Parameter each: gets a report as it arrives, so that a node that hangs delays nothing.
    func survey(
        _ members: [Member], telling news: News = News(), timeoutMilliseconds: Int64? = nil,
        each: (MemberReport) async -> Void = { _ in }
    ) async -> [MemberReport] {
        let caller = node.configuration.caller(node.identity, in: nil, on: node.loop)
        let timeout = timeoutMilliseconds ?? settings.surveyMilliseconds
        return await withTaskGroup(of: MemberReport?.self) { group in
            var asked: Set = [node.identity]
            for member in members where asked.insert(member.identity).inserted {
                group.addTask { await caller.exchange(news, with: PeerContact(member), timeoutMilliseconds: timeout) }
            }
            var reports: [MemberReport] = []
            for await case let report? in group {
                reports.append(report)
                await each(report)
            }
            return reports.sorted { $0.node < $1.node }
        }
    }

    private func call(_ member: Member, _ question: PromotionCall, timeoutMilliseconds: Int64) async -> PromotionAnswer? {
        if member.identity == node.identity { return await answer(question) }
        let caller = node.configuration.caller(node.identity, in: nil, on: node.loop)
        let bytes = await caller.call(PeerContact(member), question.encoded(), timeoutMilliseconds: timeoutMilliseconds)
        return bytes.flatMap { try? PromotionAnswer(decoding: $0) }
    }
}

extension RaftNode {
    /// On the node's loop.
    func memberReport() -> MemberReport {
        let own = promotion.stance
        return MemberReport(replica.local, standing: own.standing, ignored: own.ignored, fence: own.fence, at: BootClock.now)
    }
}

extension PeerCaller {
    func exchange(_ news: News, with peer: PeerContact, timeoutMilliseconds: Int64) async -> MemberReport? {
        let bytes = await call(peer, PromotionCall.exchange(news).encoded(), timeoutMilliseconds: timeoutMilliseconds)
        guard let bytes, case .fullReport(let report)? = try? PromotionAnswer(decoding: bytes) else { return nil }
        return report
    }
}

extension PeerContact {
    init(_ member: Member) {
        self.init(
            node: member.node.rawValue, incarnation: member.identity.incarnation.rawValue,
            address: String(decoding: member.address, as: UTF8.self))
    }
}

extension RaftNodeConfiguration {
    func caller(_ own: NodeIdentity, in cluster: ClusterID?, on loop: any EventLoop) -> PeerCaller {
        PeerCaller(
            identity: PeerIdentity(cluster: cluster?.rawValue, node: own.node.rawValue, incarnation: own.incarnation.rawValue),
            eventLoop: loop, settings: transport, tls: tls)
    }
}

extension ReplicatedEngine {
    /// Makes a new cluster of these members, one of which is this node. Unless `acceptsLoss`, it only reports.
    ///
    /// Each survivor stops with `StopReason.reopening` along the way, and must then be closed and opened again. Repeat the call until
    /// it is done.
    package func promote(survivors: [NodeID], acceptsLoss: Bool, skipsClaim: Bool = false) async throws(PromotionRefusal)
        -> PromotionOutcome
    {
        let result: Result<PromotionOutcome, PromotionRefusal> = await withCheckedContinuation { caller in
            let isRunning = node.promotion.spawn { promoter in
                do throws(PromotionRefusal) {
                    caller.resume(
                        returning: .success(
                            try await promoter.promote(survivors, acceptsLoss: acceptsLoss, skipsClaim: skipsClaim)))
                } catch { caller.resume(returning: .failure(error)) }
            }
            if !isRunning { caller.resume(returning: .failure(.unreachable(node.identity.node))) }
        }
        return try result.get()
    }

    func startPromoter() async {
        let promoter = Promoter(engine: self)
        node.promotion.values.withLock { $0.promoter = promoter }
        _ = await promoter.onLoop { node in
            node.transport.answerCall = { [weak node] in node?.answerCall($0) }
        }
        workers.start(promoter.workers)
    }
}
