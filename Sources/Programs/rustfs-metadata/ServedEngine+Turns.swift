import Authorization
import Engines
import Fairness
import MetadataState
import NIOCore
import NIOPosix

extension ServedEngine {
    /// - Returns: nil if there is only one account.
    func makeTurns(
        between owners: [Owner], _ gate: TenantGate, _ settings: GateSettings, loops: MultiThreadedEventLoopGroup,
        hashing: NIOThreadPool
    ) -> AccountTurns? {
        let aliases = Dictionary(owners.map { ($0.canonicalID, AccountID(of: $0).text) }) { first, _ in first }
        guard aliases.count > 1 else { return nil }
        // Three quarters of the bodies that a peer receives from one node at a time.
        let bodyCountMax = leaderLink == nil ? Int.max : 768
        let (reading, bodies) = (readThreads, outside.ownFiles)
        let turns = AccountTurns(
            gate, settings, weights: gates.weights, aliases: aliases, coreCount: System.coreCount, bodyCountMax: bodyCountMax
        ) {
            // The pools stop before the event loops, which then take no more work.
            for pool in [hashing, reading] where await pool.runBlocking({ true }) == nil { return }
            let passes: [EventLoopFuture<Void>] = loops.makeIterator().map { whenDrained($0) }
            for pass in passes { try? await pass.get() }
            await bodies.passQueues()
        }
        gates.makeWay { [weak turns] account in aliases[account] != nil && turns?.line(of: account).hasNeighbours == true }
        return turns
    }
}

/// An event loop looks at its sockets only when it has no task left, which shows in that a new task runs at once.
private func whenDrained(_ loop: any EventLoop, roundCount: Int = 100) -> EventLoopFuture<Void> {
    let asked = NIODeadline.now()
    return loop.flatSubmit { () -> EventLoopFuture<Void> in
        if roundCount == 0 || NIODeadline.now() - asked < .microseconds(100) { return loop.makeSucceededVoidFuture() }
        return whenDrained(loop, roundCount: roundCount - 1)
    }
}
