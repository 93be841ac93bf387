import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("The work on a node's log, identity and state has an order")
struct LogPipelineTests {
    private static let mark = SnapshotMark(index: LogIndex(9), term: Term(2), configuration: Configuration(voters: [NodeID(1)]))
    private static let snapshot = SnapshotID(index: LogIndex(9), term: Term(2), fingerprint: 5)
    private static let genesis = ApplyBench.genesis

    private static func append(_ token: UInt64, _ snapshot: SnapshotMark? = nil) -> LogAppend {
        LogAppend(
            token: token, snapshot: snapshot, hardState: HardState(term: Term(2), vote: nil, commit: .zero), entries: [])
    }

    /// All that may be done now, in short.
    private static func actions(_ pipeline: inout LogPipeline) -> [String] {
        var texts: [String] = []
        while let action = pipeline.nextAction() { texts.append(text(action)) }
        return texts
    }

    private static func text(_ action: LogPipeline.Action) -> String {
        switch action {
        case .write(_, let number): "write \(number)"
        case .keep(let index): "keep \(index)"
        case .join: "join"
        case .found: "found"
        case .install: "install"
        case .publish: "publish"
        case .tell(.logWritten(let token)): "written \(token)"
        case .tell(.installed(let token, _)): "installed \(token ?? 0)"
        case .tell(.founded): "founded"
        case .tell(let event): "\(event)"
        }
    }

    @Test("Writes follow each other without waiting; the newest append that is durable speaks for those before it")
    func writes() {
        var pipeline = LogPipeline(applied: .zero)
        for token in [11, 12] as [UInt64] { pipeline.add(.append(Self.append(token))) }
        pipeline.add(.compact(Self.mark, keepingAfter: LogIndex(4)))
        pipeline.add(.append(Self.append(13)))
        #expect(Self.actions(&pipeline) == ["write 1", "write 2", "keep 4", "write 3", "write 4"])
        pipeline.durable(upTo: 3)
        #expect(Self.actions(&pipeline) == ["written 12"])
        pipeline.durable(upTo: 4)
        #expect(Self.actions(&pipeline) == ["written 13"])
    }

    @Test("A snapshot waits until all before it is durable and applied, and all behind it waits for the snapshot")
    func installation() {
        var pipeline = LogPipeline(applied: .zero)
        pipeline.add(.append(Self.append(11)))
        pipeline.applying(upTo: LogIndex(3))
        pipeline.add(.install(Self.snapshot, Self.append(12, Self.mark)))
        pipeline.add(.append(Self.append(13)))
        #expect(Self.actions(&pipeline) == ["write 1"])
        pipeline.durable(upTo: 1)
        #expect(Self.actions(&pipeline) == ["written 11"])
        pipeline.applied(upTo: LogIndex(2))
        #expect(Self.actions(&pipeline).isEmpty && !pipeline.isBlocked)
        pipeline.applied(upTo: LogIndex(3))
        #expect(Self.actions(&pipeline) == ["install"] && pipeline.isBlocked)
        pipeline.installed(InstalledState(state: ReplicatedState(), results: []))
        #expect(Self.actions(&pipeline) == ["write 2"])
        pipeline.durable(upTo: 2)
        #expect(Self.actions(&pipeline) == ["publish", "installed 12", "write 3"])
    }

    @Test("The state of a snapshot is there before the log begins behind it")
    func stateBeforeLog() {
        var pipeline = LogPipeline(applied: .zero)
        pipeline.add(.install(Self.snapshot, Self.append(1, Self.mark)))
        #expect(Self.actions(&pipeline) == ["install"])
    }

    /// The story: a founder that was killed between identity and state waited for a snapshot, and the other founders for it.
    @Test("A founder has the state first, then belongs to the cluster, then begins its log")
    func founding() {
        var pipeline = LogPipeline(applied: .zero)
        pipeline.add(.found(Self.genesis))
        #expect(Self.actions(&pipeline) == ["found"])
        pipeline.finished()
        #expect(Self.actions(&pipeline) == ["join"])
        pipeline.finished()
        #expect(Self.actions(&pipeline) == ["write 1"])
        pipeline.durable(upTo: 1)
        #expect(Self.actions(&pipeline) == ["founded"])
    }

    @Test("Nothing of a cluster is written before the identity names it")
    func joining() {
        var pipeline = LogPipeline(applied: .zero)
        pipeline.add(.join(ClusterID(7)))
        pipeline.add(.append(Self.append(1)))
        #expect(Self.actions(&pipeline) == ["join"])
        pipeline.finished()
        #expect(Self.actions(&pipeline) == ["write 1"])
    }
}
