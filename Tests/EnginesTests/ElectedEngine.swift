import Engines
import Logging
import MetadataState
import NIOPosix
import Synchronization

/// Stands in for consensus: the test says which node leads, and how far the members are.
final class Election: Sendable {
    struct State {
        var leader: Int? = 1
        var term: UInt64 = 1
        var appliedByAll = UInt64.max
        var answerers: [Int: @Sendable (LeaseQuestion) async -> LeaseAnswer?] = [:]
    }

    let state = Mutex(State())

    func elect(_ node: Int?) {
        state.withLock {
            $0.leader = node
            $0.term += 1
        }
    }
}

/// One of several nodes that share the state of a `LocalEngine`. It has its own workers, and its writes can fail or arrive late.
final class ElectedEngine: CoordinatedEngine, LeaderLink {
    typealias BodyReader = VersionReader

    let clock = ManualClock()
    let workers: WorkerRunner
    let refusal = Mutex<EngineError?>(nil)
    private let held = Mutex<[@Sendable () -> Void]?>(nil)
    private let id: Int
    private let base: LocalEngine
    private let election: Election

    init(_ id: Int, of base: LocalEngine, _ election: Election) {
        (self.id, self.base, self.election) = (id, base, election)
        workers = WorkerRunner(clock: clock, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }) {
            election.state.withLock { $0.leader == id }
        }
    }

    /// Of its only worker.
    var status: WorkerStatus { workers.statuses[0] }
    var hasHeldWrite: Bool { held.withLock { $0?.isEmpty == false } }

    func holdWrites() { held.withLock { $0 = [] } }
    func releaseWrites() { for write in held.withLock({ $0.take() }) ?? [] { write() } }

    // MARK: CoordinatedEngine

    var publication: EnginePublication { base.publication }
    var outside: BodyRouter { base.outside }
    var readThreads: NIOThreadPool { base.readThreads }
    var gates: WorkGates { base.gates }
    var time: TimeBounds { base.time }
    var hasOneClock: Bool { false }
    var deadlines: DeadlineClock { base.deadlines }
    var leaderLink: (any LeaderLink)? { self }
    var appliedIndex: UInt64? { publication.appliedIndex }

    func runs(_ version: ClusterVersion) -> Bool { true }
    var isCutOff: Bool { false }
    func viewAtHand(_ options: ReadOptions) throws(EngineError) -> EngineView? { try publication.view() }

    func awaitRead(_ options: ReadOptions, completion: @escaping @Sendable (Result<ReadOptions, EngineError>) -> Void) {
        completion(.success(options))
    }

    func submit(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency, waitedMilliseconds: UInt64,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) {
        if let error = refusal.withLock({ $0 }) { return completion(.failure(error)) }
        let write: @Sendable () -> Void = { [base] in base.submit(payload, consistency: consistency, completion: completion) }
        if held.withLock({ $0?.append(write) == nil }) { write() }
    }

    // MARK: LeaderLink

    func directory() async -> MemberDirectory? { nil }

    var leaderTerm: UInt64 { election.state.withLock { $0.term } }

    func indexAppliedByAll() async -> UInt64 { election.state.withLock { $0.appliedByAll } }

    func ask(_ question: LeaseQuestion) async -> LeaseAnswer? {
        let state = election.state.withLock { $0 }
        guard let leader = state.leader, let answer = state.answerers[leader] else { return nil }
        return await answer(question)
    }

    func answerQuestions(with answer: (@Sendable (LeaseQuestion) async -> LeaseAnswer?)?) {
        election.state.withLock { $0.answerers[id] = answer }
    }
}
