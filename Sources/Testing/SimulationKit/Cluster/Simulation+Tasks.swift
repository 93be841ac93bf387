/// A task of the server or of a client is a chain of closures, one for each of its suspensions.
extension Simulation {
    /// - Parameter node: the work waits while its process is paused, and is lost with it.
    func after(_ milliseconds: ClosedRange<Int>, on node: SimulatedNode? = nil, _ work: @escaping () throws -> Void) {
        let delay = taskRandom.next(in: milliseconds.lowerBound * 1000...milliseconds.upperBound * 1000)
        schedule(.task(node?.reference, work), after: UInt64(delay))
    }

    /// Usually at once, but a task may also stall for longer than an election or a lease takes.
    func soon(on node: SimulatedNode, _ work: @escaping () throws -> Void) {
        after(!isHealing && taskRandom.chance(1, in: 16) ? 0...1200 : 0...1, on: node, work)
    }

    func resume(_ work: () throws -> Void) throws(InvariantViolation) {
        do { try work() } catch {
            throw error as? InvariantViolation ?? InvariantViolation(.noInternalError, "a task cannot read the state: \(error)")
        }
    }

    func anyNode() -> SimulatedNode? {
        nodes.filter { $0.isUp && $0.cluster != nil }.randomElement(using: &taskRandom)
    }
}
