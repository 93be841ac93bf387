import ReplicaCore

/// The callers of one kind of requests, by their tokens, until they are told the outcome.
struct Callers<Outcome> {
    struct Answer {
        fileprivate let caller: Caller
        fileprivate let outcome: Outcome

        func tell() { caller.call(outcome) }
    }

    /// A collection of bare closures would allocate a thunk for each.
    fileprivate struct Caller {
        let call: @Sendable (Outcome) -> Void
    }

    private var waiting: [UInt64: Caller] = [:]
    private var lastToken: UInt64 = 0
    private var answers: [Answer] = []

    /// All have their outcomes.
    var isEmpty: Bool { waiting.isEmpty }

    mutating func add(_ caller: @escaping @Sendable (Outcome) -> Void) -> RequestToken {
        lastToken += 1
        waiting[lastToken] = Caller(call: caller)
        return RequestToken(lastToken)
    }

    mutating func complete(_ token: RequestToken, _ outcome: Outcome) {
        guard let caller = waiting.removeValue(forKey: token.rawValue) else { return }
        if answers.isEmpty { answers.reserveCapacity(min(waiting.count + 1, 32)) }
        answers.append(Answer(caller: caller, outcome: outcome))
    }

    mutating func takeAnswers() -> [Answer] { exchange(&answers, with: []) }
}
