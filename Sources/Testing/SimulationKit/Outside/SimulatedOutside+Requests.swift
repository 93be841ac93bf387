import KeyValueStore
import Maintenance
import MetadataState

/// Requests to the outside stores, and the driver of `OutsideSteps`.
extension SimulatedOutside {
    /// A request may fail, be slow, lose its answer, or take effect long after its sender has given up or died.
    func askStore<Answer>(
        from node: SimulatedNode, _ effect: @escaping () throws -> Answer, then: @escaping (Answer?) throws -> Void
    ) {
        let sender = node.reference
        func answer(_ answer: Answer?) { simulation.schedule(.task(sender, { try then(answer) }), after: 100) }
        func perform(answerAfter delay: UInt64) {
            do {
                let answer = try effect()
                simulation.schedule(.task(sender, { try then(answer) }), after: delay)
            } catch {
                // A violation must end the run even if the sender dies first.
                simulation.after(0...0) { throw error }
            }
        }
        switch isHealing ? Int.max : random.next(below: faultInterval) {
        case 0: answer(nil)
        case 1:
            answer(nil)
            simulation.after(random.pick([0...0, 0...1000])) { _ = try effect() }
        case 2: simulation.after(0...500) { answer(try effect()) }
        case 3: perform(answerAfter: UInt64(random.next(in: 100...500_000)))
        default: perform(answerAfter: UInt64(random.next(in: 100...1500)))
        }
    }

    /// - Parameter then: gets whether the store has acknowledged the key.
    func putKey(_ key: String, in store: String, from node: SimulatedNode, then: @escaping (Bool) throws -> Void) {
        let (isFull, oracle) = (!isHealing && fullStore == store, oracle)
        askStore(
            from: node, { () throws -> Void in if !isFull { try oracle.put(key, in: store) } },
            then: { try then($0 != nil && !isFull) })
    }

    /// - Parameter then: gets nil if the change was refused, or its outcome is unknown.
    func log(_ change: OutsideChange, on node: SimulatedNode, then: @escaping (UInt64?) throws -> Void = { _ in }) {
        clients.propose(.change(change.change), on: node) { result in
            if case .success(.number(let number)) = result { try then(number) } else { try then(nil) }
        }
    }

    /// - Parameters:
    ///   - wrong: by default, the task gets at most one wrong answer.
    ///   - then: gets nil if a request fails, and is not called if a read of the state does.
    func drive<Value>(
        _ steps: OutsideSteps<Value>, in store: String, on node: SimulatedNode, wrong: WrongAnswers? = nil,
        then: @escaping (Value?) throws -> Void = { _ in }
    ) throws {
        let wrong = wrong ?? WrongAnswers(seed: random.next(), lasting: nil, oracle)
        func next(_ steps: OutsideSteps<Value>?) throws {
            if let steps { try drive(steps, in: store, on: node, wrong: wrong, then: then) } else { try then(nil) }
        }
        let oracle = self.oracle
        switch steps {
        case .done(let value): try then(value)
        case .refused: try then(nil)
        case .read(let rest): clients.awaitRead(on: node) { try next(rest($0)) }
        // A whole page of copies would not fit in a simulated entry. Later rounds find the others again.
        case .write(.forget(let copies, let lineage), let rest):
            log(.forget(Array(copies.prefix(16)), lineage: lineage), on: node) { try next($0.map(rest)) }
        case .write(.expire(let copies, let time), let rest):
            log(.expire(Array(copies.prefix(16)), before: time), on: node) { try next($0.map(rest)) }
        case .write(let change, let rest): log(change, on: node) { try next($0.map(rest)) }
        case .put(let key, let rest): putKey(key, in: store, from: node) { try next($0 ? rest() : nil) }
        case .list(let prefix, let key, let rest):
            let count = isHealing ? 1000 : random.pick([2, 1000, 1000])
            let earlier = earlier[store] ?? SimulatedBucket()
            askStore(
                from: node, { wrong.list(store, prefix: prefix, after: key, earlier: earlier) },
                then: { found in try next(found.map { rest(Array($0.prefix(count)), $0.count <= count) }) })
        case .exists(let key, let rest):
            askStore(from: node, { wrong.exists(key, in: store) }, then: { try next($0.map(rest)) })
        case .delete(let keys, let rest):
            let gone = keys.filter { _ in isHealing || !random.chance(1, in: faultInterval) }
            askStore(
                from: node, { try oracle.delete(gone, in: store, members: self.simulation.healthyMembers) },
                then: { try next($0.map { _ in rest(Set(gone)) }) })
        }
    }
}
