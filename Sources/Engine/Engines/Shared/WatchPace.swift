/// Decides how soon a reader of the change feed is woken.
///
/// One that finds a few changes at a time is woken for each, because the next write may be waiting for it, as in the queue of a
/// lock. One that finds many, or keeps finding none, waits for the beat of the `ViewBell` and leaves the processors to the writers.
package struct WatchPace: Sendable {
    private static let fewChanges = 1...4
    private static let fruitlessReadCountMax = 8

    private var promptReadsLeft = 0

    package init() {}

    var isPrompt: Bool { promptReadsLeft > 0 }

    /// Notes how many changes of interest a read has found.
    package mutating func found(_ count: Int) {
        switch count {
        case 0: promptReadsLeft = max(0, promptReadsLeft - 1)
        case Self.fewChanges: promptReadsLeft = Self.fruitlessReadCountMax
        default: promptReadsLeft = 0
        }
    }
}
