import NIOCore
import PeerTransport
import Raft
import ReplicaCore
import Synchronization

/// Members ask each other for reports about themselves, which needs no leader. See "Calls" in docs/formats/peer-frames.md.
extension ReplicatedEngine {
    package func answerReportCalls(_ report: @escaping @Sendable () async -> [UInt8]) {
        node.ownReport.withLock { $0 = report }
    }

    /// Of the other members that answer in time.
    package func reportsOfPeers(timeoutMilliseconds: Int64) async -> [[UInt8]] {
        let known = node.loop.submit { [node] in node.replica.local.members }
        guard let members = try? await known.get() else { return [] }
        let caller = node.configuration.caller(node.identity, in: nil, on: node.loop)
        return await withTaskGroup(of: [UInt8]?.self) { group in
            for member in members where member.node != node.identity.node {
                group.addTask {
                    await caller.call(PeerContact(member), [RaftNode.reportCallCode], timeoutMilliseconds: timeoutMilliseconds)
                }
            }
            var reports: [[UInt8]] = []
            for await case let report? in group { reports.append(report) }
            return reports
        }
    }
}

extension RaftNode {
    fileprivate static let reportCallCode: UInt8 = 131

    /// Nil: it is another call, or this node makes no reports.
    func answerReportCall(_ question: [UInt8]) -> EventLoopFuture<[UInt8]>? {
        guard question == [Self.reportCallCode], let report = ownReport.withLock({ $0 }) else { return nil }
        let promise = loop.makePromise(of: [UInt8].self)
        if !promotion.spawn({ _ in promise.succeed(await report()) }) { promise.fail(CancellationError()) }
        return promise.futureResult
    }
}
