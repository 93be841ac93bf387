import NIOCore
import PromotionCore
import ReplicaCore
import Synchronization

/// Answers the calls of other nodes, which need no leader. See "Calls" in docs/formats/peer-frames.md.
extension RaftNode {
    /// Nil hangs up: the call is unknown, or this node has nothing to say to it.
    func answerCall(_ bytes: [UInt8]) -> EventLoopFuture<[UInt8]>? {
        if let call = try? PromotionCall(decoding: bytes) { return answerOffLoop { await $0.answer(call).encoded() } }
        switch try? MemberCall(decoding: bytes) {
        case .hasKey(let fingerprint):
            guard let hasKey = hasKey.withLock({ $0 }) else { return nil }
            return answerOffLoop { _ in await hasKey(fingerprint).map { ($0 ? KeyAnswer.has : .lacks).encoded() } }
        case .demandToYield(let cluster, let claimant):
            return considerYielding(to: cluster, claimant) ? loop.makeSucceededFuture(MemberCall.demandReceipt) : nil
        case .keySamples: return keySamples.withLock { $0 }.map { loop.makeSucceededFuture($0) }
        case .report: return ownReport.withLock { $0 }.map { report in answerOffLoop { _ in await report() } }
        case .trace(let poll): return ownTrace.withLock { $0 }.map { trace in answerOffLoop { _ in trace(poll) } }
        // The probe has reached the disk that it names, so no other has taken its place.
        case .probe, nil: return nil
        }
    }

    /// Closing the node waits for these tasks.
    private func answerOffLoop(_ answer: @escaping @Sendable (Promoter) async -> [UInt8]?) -> EventLoopFuture<[UInt8]> {
        let promise = loop.makePromise(of: [UInt8].self)
        let isRunning = promotion.spawn { promoter in
            if let bytes = await answer(promoter) { promise.succeed(bytes) } else { promise.fail(CancellationError()) }
        }
        if !isRunning { promise.fail(CancellationError()) }
        return promise.futureResult
    }
}
