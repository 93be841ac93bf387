import Synchronization

/// The consistency level that a request gets, if it has asked for a weak one. Any thread.
package final class AnsweredLevel: Sendable {
    package static var header: String { "x-rustfs-consistency" }

    /// Answers of this process.
    package struct Counts: Sendable {
        package var granted = 0, raised = 0
    }

    private static let totals = Mutex((reads: Counts(), writes: Counts()))
    package static var counts: (reads: Counts, writes: Counts) { totals.withLock { $0 } }

    private let isWrite: Bool
    private let asked: String
    private let level: Mutex<String>

    /// A read gets what it asks for, unless it is raised.
    package init(ofRead asked: String) {
        (isWrite, self.asked) = (false, asked)
        level = Mutex(asked)
    }

    /// A write is strong, unless its result says otherwise.
    package init(ofWrite asked: String) {
        (isWrite, self.asked) = (true, asked)
        level = Mutex("strong")
    }

    package func set(_ text: String) { level.withLock { $0 = text } }

    /// Counts the answer, and returns its level.
    package func answer() -> String {
        let text = level.withLock { $0 }
        Self.totals.withLock { totals in
            switch (isWrite, text == asked) {
            case (false, true): totals.reads.granted += 1
            case (false, false): totals.reads.raised += 1
            case (true, true): totals.writes.granted += 1
            case (true, false): totals.writes.raised += 1
            }
        }
        return text
    }
}
