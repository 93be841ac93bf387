/// An answer of another server that many tasks need. Only one of them asks for it.
actor Remembered<Value: Sendable> {
    private static var failureAgeMax: Duration { .seconds(1) }

    private let ageMax: Duration
    private var asking: Task<Value, any Error>?
    /// Nil while the question is open.
    private var staleAt: ContinuousClock.Instant?

    init(for ageMax: Duration) { self.ageMax = ageMax }

    func value(_ ask: @escaping @Sendable () async throws -> Value) async throws -> Value {
        if let staleAt, staleAt <= .now { (asking, self.staleAt) = (nil, nil) }
        let task = asking ?? Task { try await answer(ask) }
        asking = task
        // A node that stops must not wait for the answer. Other callers then fail once, and ask again.
        return try await withTaskCancellationHandler {
            try await task.value
        } onCancel: {
            task.cancel()
        }
    }

    private func answer(_ ask: @Sendable () async throws -> Value) async throws -> Value {
        var age = Self.failureAgeMax
        defer { staleAt = .now + age }
        let value = try await ask()
        age = ageMax
        return value
    }
}
