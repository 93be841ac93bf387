import Engines
package import MetadataState
import PeerTransport
import Raft
import ReplicaCore
import Synchronization

/// The questions about leases that a node has asked, and those that it is answering.
struct LeaseCalls {
    fileprivate struct Call {
        let question: LeaseQuestion
        let caller: CheckedContinuation<LeaseAnswer?, Never>
        var askedAt = ContinuousClock.now
        var askCount = 1
    }

    /// The question or its answer may be lost, or the answer may need an entry that takes its time. So the question is repeated
    /// under its number, and the first answer counts. A change of leader ends the wait at once.
    fileprivate static let patience = Duration.seconds(1)
    fileprivate static let askCountMax = 8
    /// In each direction. A node asks two questions at a time, and repeats those that time out.
    fileprivate static let countMax = 128

    /// Nil: there is none, or it is this node.
    fileprivate var leader: NodeID?
    fileprivate var term: UInt64 = 0
    /// Random, so that an answer meant for an earlier process matches no question of this one.
    fileprivate var lastNumber = UInt64.random(in: 0...UInt64.max)
    fileprivate var waiting: [UInt64: Call] = [:]
    fileprivate var answer: (@Sendable (LeaseQuestion) async -> LeaseAnswer?)?
    fileprivate var answeringCount = 0

    init() {}
}

extension RaftNode: LeaderLink {
    package var leaderTerm: UInt64 { leaseCalls.withLock { $0.term } }

    /// Readers do not count, because no cluster is ever promoted from their state.
    package func indexAppliedByAll() async -> UInt64 {
        let entry = await status().peers.filter { $0.profile.role == .member }.map { $0.appliedIndex ?? 0 }.min() ?? 0
        return applier.shift.stateIndex(of: LogIndex(entry))
    }

    package func ask(_ question: LeaseQuestion) async -> LeaseAnswer? {
        await withCheckedContinuation { (caller: CheckedContinuation<LeaseAnswer?, Never>) in
            let input = leaseCalls.withLock { calls -> Input? in
                guard let leader = calls.leader, calls.waiting.count < LeaseCalls.countMax else { return nil }
                calls.lastNumber &+= 1
                calls.waiting[calls.lastNumber] = LeaseCalls.Call(question: question, caller: caller)
                return .leaseMessage(.leaseQuestion(number: calls.lastNumber, question), to: leader)
            }
            if let input { post(input) } else { caller.resume(returning: nil) }
        }
    }

    package func answerQuestions(with answer: (@Sendable (LeaseQuestion) async -> LeaseAnswer?)?) {
        leaseCalls.withLock { $0.answer = answer }
    }

    // MARK: On the loop

    func takeLeaseMessage(_ envelope: PeerEnvelope) {
        guard replica.local.isFromMember(envelope) else { return }
        if case .leaseAnswer(let number, let answer) = envelope.message { endLeaseCall(number, answer) }
        guard case .leaseQuestion(let number, let question) = envelope.message else { return }
        let answer = leaseCalls.withLock { $0.answeringCount < LeaseCalls.countMax ? $0.answer : nil }
        let sender = envelope.from.node
        guard let answer else { return post(.leaseMessage(.leaseAnswer(number: number, nil), to: sender)) }
        leaseCalls.withLock { $0.answeringCount += 1 }
        Task {
            post(.leaseMessage(.leaseAnswer(number: number, await answer(question)), to: sender))
            leaseCalls.withLock { $0.answeringCount -= 1 }
        }
    }

    /// - Parameter state: nil once the replica has stopped.
    func redirectLeaseCalls(_ state: SoftState?) {
        let numbers = leaseCalls.withLock { calls in
            calls.leader = state?.role == .leader ? nil : state?.leader
            calls.term = state?.term.rawValue ?? 0
            return Array(calls.waiting.keys)
        }
        for number in numbers { endLeaseCall(number, nil) }
    }

    func endLeaseCalls() {
        for number in leaseCalls.withLock({ Array($0.waiting.keys) }) { endLeaseCall(number, nil) }
    }

    func tickLeaseCalls() {
        let late = leaseCalls.withLock { $0.waiting.filter { $0.value.askedAt + LeaseCalls.patience < .now } }
        for (number, call) in late {
            guard call.askCount < LeaseCalls.askCountMax, let leader = replica.local.core.leader else {
                endLeaseCall(number, nil)
                continue
            }
            leaseCalls.withLock { calls in
                calls.waiting[number]?.askedAt = .now
                calls.waiting[number]?.askCount += 1
            }
            post(.leaseMessage(.leaseQuestion(number: number, call.question), to: leader))
        }
    }

    private func endLeaseCall(_ number: UInt64, _ answer: LeaseAnswer?) {
        leaseCalls.withLock { $0.waiting.removeValue(forKey: number) }?.caller.resume(returning: answer)
    }
}
