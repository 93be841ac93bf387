import Engines
import Synchronization
import Testing

/// Closes the engines that a test case has opened, whether or not it passes. A suite that uses `TestEngine` needs this trait.
struct EngineScope: SuiteTrait, TestTrait, TestScoping {
    private final class Opened: Sendable {
        let engines = Mutex<[LocalEngine]>([])
    }

    @TaskLocal private static var opened: Opened?

    var isRecursive: Bool { true }

    static func open(_ configuration: LocalEngineConfiguration) throws -> LocalEngine {
        let opened = try #require(opened, "The suite lacks the trait .closingEngines.")
        let engine = try LocalEngine(configuration)
        opened.engines.withLock { $0.append(engine) }
        return engine
    }

    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        let opened = Opened()
        var failure: (any Error)?
        do { try await Self.$opened.withValue(opened) { try await function() } } catch { failure = error }
        for engine in opened.engines.withLock({ $0 }) { await engine.close() }
        if let failure { throw failure }
    }
}

extension Trait where Self == EngineScope {
    static var closingEngines: EngineScope { EngineScope() }
}
