import Engines

/// The test's time limit is the only bound.
func eventually(_ condition: () async throws -> Bool) async throws {
    while try await !condition() { try await Task.sleep(for: .milliseconds(2)) }
}

extension ManualClock {
    /// For a clock with one worker. Returns when that has done all that is due, and sleeps again.
    func pass(_ duration: Duration) async throws {
        try await eventually { sleeperCount == 1 }
        advance(by: duration)
        try await eventually { sleeperCount == 1 }
    }

    /// For several workers. How much time passes depends on the machine, so nothing may rely on it.
    func run(inStepsOf step: Duration = .seconds(1), until condition: () async throws -> Bool) async throws {
        try await eventually {
            if try await condition() { return true }
            advance(by: step)
            return false
        }
    }
}
