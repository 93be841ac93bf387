import BodyIdentity
import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite struct RestoreAttemptTests {
    static let id = RestoreID(high: 1, low: 2)
    static let file = StoredBody(id: BodyID(origin: 1, sequence: 1), length: 10)
    static let cancel = RestoreAttempt.Step.propose(.cancel(id))
    static let done = ProposalOutcome.committed(LogIndex(7), .change(.success(.done)))
    static let refused = ProposalOutcome.committed(LogIndex(7), .change(.failure(EngineError(.unavailable))))

    static func attempt() -> RestoreAttempt {
        RestoreAttempt(id, in: Configuration(voters: [NodeID(1), NodeID(2), NodeID(3)]))
    }

    /// Up to the replacement.
    static func prepared() -> RestoreAttempt {
        var attempt = attempt()
        attempt.proposed(done)
        attempt.sent = [file.id]
        _ = attempt.heard([(NodeID(1), [true]), (NodeID(3), [true])], about: [file.id])
        attempt.prepared(file, snapshot: 3, index: LogIndex(5), digest: .zero)
        return attempt
    }

    @Test("A restore begins, is prepared, and replaces the state")
    func success() {
        var attempt = Self.attempt()
        #expect(attempt.step == .propose(.begin(Self.id)))
        attempt.proposed(Self.done)
        #expect(attempt.step == .prepare)
        attempt = Self.prepared()
        guard case .propose(.replace(let replacement))? = attempt.step else {
            Issue.record("nothing is replaced")
            return
        }
        #expect(replacement.holders == [[NodeID(1), NodeID(3)]])
        attempt.proposed(Self.done)
        #expect(attempt.step == nil)
    }

    @Test("What fails is cancelled until the log has that, and what was sent is deleted")
    func failure() {
        var attempt = Self.prepared()
        attempt.proposed(Self.refused)
        for outcome in [ProposalOutcome.refused(.timedOut), .unknown(.timedOut), Self.done] {
            #expect(attempt.step == Self.cancel)
            attempt.proposed(outcome)
        }
        #expect(attempt.step == .discard([Self.file.id]))
        attempt.discarded()
        #expect(attempt.step == nil)
    }

    @Test("It is prepared again after a change of access, but not for ever")
    func accessChanged() {
        var attempt = Self.prepared()
        for count in 0...8 {
            attempt.proposed(.committed(LogIndex(7), .change(.failure(EngineError(.accessChanged)))))
            #expect(attempt.step == (count < 8 ? .prepare : Self.cancel))
            attempt.prepared(Self.file, snapshot: 3, index: LogIndex(5), digest: .zero)
        }
    }

    @Test("A beginning that is in doubt is cancelled, too")
    func beginningInDoubt() {
        var attempt = Self.attempt()
        attempt.proposed(.unknown(.timedOut))
        #expect(attempt.step == Self.cancel)
        attempt.proposed(Self.done)
        #expect(attempt.step == nil)
    }

    @Test("What a replacement needs stays while that may be in effect")
    func inDoubt() {
        var attempt = Self.prepared()
        attempt.proposed(.unknown(.timedOut))
        #expect(attempt.step == Self.cancel)
        attempt.proposed(Self.done)
        #expect(attempt.step == nil)
    }

    @Test("Each body is on a quorum; a member that does not answer is not asked again")
    func holders() {
        var attempt = Self.attempt()
        attempt.proposed(Self.done)
        let ids = (1...3).map { BodyID(origin: 1, sequence: $0) }
        let answers = [(NodeID(1), [true, true, false]), (NodeID(2), [true, false, false])]
        let missing = attempt.heard(answers.map { (node: $0.0, holds: $0.1) }, about: ids)
        #expect(missing == Array(ids.dropFirst()))
        #expect(attempt.members == [NodeID(1), NodeID(2)])
    }
}
