import BodyCore
import BodyReplication
import ReplicaCore

extension RaftNode {
    /// On each tick: notes how late it came, and now and then tells the replica how fast this machine is.
    func measure() {
        let now = ContinuousClock.now
        meter.ticked(late: now - tickDueAt)
        guard now - measuredAt >= Duration.milliseconds(configuration.replica.statusMilliseconds) else { return }
        measuredAt = now
        let timings = meter.report(
            writes: metrics.takeWrites(), isWriting: log.waitingCount > 0, processorTime: TimingMeter.threadProcessorTime)
        handle(.observed(.timings(timings)))
        // The round trips may have changed.
        bodies.configure(BodyPeers(replica.local))
    }
}
