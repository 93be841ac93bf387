import NIOCore
import PeerTransport
import Raft
import ReplicaCore
import Synchronization

/// Members ask each other for reports and traces, which needs no leader. See "Calls" in docs/formats/peer-frames.md.
extension ReplicatedEngine {
    /// The answer is nil if none came in time.
    package typealias PeerAnswer = (node: UInt64, answer: [UInt8]?)

    package var nodeNumber: UInt64 { node.identity.node.rawValue }

    package func answerReportCalls(_ report: @escaping @Sendable () async -> [UInt8]) {
        node.ownReport.withLock { $0 = report }
    }

    package func answerTraceCalls(_ answer: @escaping @Sendable ([UInt8]) -> [UInt8]) {
        node.ownTrace.withLock { $0 = answer }
    }

    /// Of the other members that answer in time.
    package func reportsOfPeers(timeoutMilliseconds: Int64, where isAsked: @Sendable (UInt64) -> Bool = { _ in true }) async
        -> [[UInt8]]
    {
        await callPeers(.report, timeoutMilliseconds, isAsked).compactMap { $0.answer }
    }

    package func tracePeers(_ poll: [UInt8], timeoutMilliseconds: Int64, where isAsked: @Sendable (UInt64) -> Bool) async
        -> [PeerAnswer]
    {
        await callPeers(.trace(poll: poll), timeoutMilliseconds, isAsked)
    }

    private func callPeers(_ call: MemberCall, _ milliseconds: Int64, _ isAsked: @Sendable (UInt64) -> Bool) async
        -> [PeerAnswer]
    {
        let known = node.loop.submit { [node] in node.replica.local.members }
        guard let members = try? await known.get() else { return [] }
        let caller = node.configuration.caller(node.identity, in: nil, on: node.loop)
        return await withTaskGroup(of: PeerAnswer.self) { group in
            for member in members where member.node != node.identity.node && isAsked(member.node.rawValue) {
                group.addTask {
                    let answer = await caller.call(PeerContact(member), call.encoded(), timeoutMilliseconds: milliseconds)
                    return (node: member.node.rawValue, answer: answer)
                }
            }
            var answers: [PeerAnswer] = []
            for await answer in group { answers.append(answer) }
            return answers
        }
    }
}
