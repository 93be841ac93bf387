/// Keeps what happens again and again from being logged again and again. Bounded: strangers cannot make it grow.
///
/// `Whom`: whom a line is about. Strangers are told apart as they are counted, by what is scarce.
package struct LogGate<Whom: Hashable & Sendable>: Sendable {
    private struct Key: Hashable {
        var whom: Whom
        var what: String
    }

    private static var countMax: Int { 1024 }
    /// Longer than any process runs.
    private static var forever: Duration { .seconds(1 << 40) }

    private var quietUntil: [Key: ContinuousClock.Instant] = [:]
    private var leftOutCount = 0

    package init() {}

    /// - Parameters:
    ///   - quiet: how long the same about the same is not logged again; nil: until `forget`.
    ///   - now: in a test another time.
    package mutating func opens(
        for what: String, _ whom: Whom, quiet: Duration?, now: ContinuousClock.Instant = .now
    ) -> Bool {
        let key = Key(whom: whom, what: what)
        let isQuiet = quietUntil[key].map { $0 > now } ?? false
        if !isQuiet, quietUntil.count >= Self.countMax { quietUntil = quietUntil.filter { $0.value > now } }
        // A flood from ever new addresses: the log has told of a thousand.
        guard !isQuiet, quietUntil.count < Self.countMax else {
            leftOutCount += 1
            return false
        }
        quietUntil[key] = now + (quiet ?? Self.forever)
        return true
    }

    /// How many lines about anybody were left out since this was asked last: for the next line that is written.
    package mutating func takeLeftOutCount() -> Int {
        defer { leftOutCount = 0 }
        return leftOutCount
    }

    /// Something about it has changed.
    package mutating func forget(_ whom: Whom) {
        quietUntil = quietUntil.filter { $0.key.whom != whom }
    }
}
