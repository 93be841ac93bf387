/// Entries of one term in a row.
package struct TermRun: Hashable, Sendable {
    package var firstIndex: LogIndex
    package var term: Term

    package init(firstIndex: LogIndex, term: Term) {
        self.firstIndex = firstIndex
        self.term = term
    }
}

/// The terms of all entries that a log holds: where each begins.
extension [TermRun] {
    /// The entries of the same term as the one at `index`. - Precondition: the log holds that.
    package func run(holding index: LogIndex) -> TermRun {
        // What is asked for is mostly near the end.
        if let last, index >= last.firstIndex { return last }
        return self[partitioningIndex { $0.firstIndex > index } - 1]
    }

    /// Takes away the entries from `index` on.
    package mutating func truncate(from index: LogIndex) {
        while let last, last.firstIndex >= index { removeLast() }
    }

    /// Forgets the entries up to `index`. - Precondition: the log holds that, and ends at `lastIndex`.
    package mutating func forget(upTo index: LogIndex, of lastIndex: LogIndex) {
        guard index < lastIndex else { return removeAll() }
        removeFirst(partitioningIndex { $0.firstIndex > index.next } - 1)
        self[0].firstIndex = index.next
    }
}
