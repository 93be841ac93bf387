package import BodyIdentity

/// The bodies that a backup has yet to copy, as ranges of ids.
///
/// Ids rise within an origin and no range spans two origins, so a body that is written later falls in none. The gaps within a range are
/// bodies that were already deleted or were still being uploaded.
package struct BodyReservation: Sendable {
    private struct Run {
        let first: BodyID
        var last: BodyID
        var count = 1
        var released: Set<BodyID> = []
    }

    private let runBodyCountMax: Int
    private var runs: ArraySlice<Run> = []

    /// - Parameter runBodyCountMax: bodies that share a range, and are let go together. The default takes 48 kB for a million bodies.
    package init(runBodyCountMax: Int = 1000) { self.runBodyCountMax = runBodyCountMax }

    /// - Precondition: the ids come in ascending order.
    package mutating func append(_ id: BodyID) {
        guard let run = runs.last, run.last.origin == id.origin, run.count < runBodyCountMax else {
            return runs.append(Run(first: id, last: id))
        }
        runs[runs.endIndex - 1].last = id
        runs[runs.endIndex - 1].count += 1
    }

    /// Remembers a released body until its range is dropped. Returns false if it is in none.
    mutating func keep(_ id: BodyID) -> Bool {
        var (low, high) = (runs.startIndex, runs.endIndex)
        while low < high {
            let middle = (low + high) / 2
            if runs[middle].last < id { low = middle + 1 } else { high = middle }
        }
        guard low < runs.endIndex, runs[low].first <= id else { return false }
        runs[low].released.insert(id)
        return true
    }

    /// Drops the ranges that end at or before `last`, or all for nil, and returns the bodies that were released in them.
    mutating func drop(through last: BodyID?) -> [BodyID] {
        var released: [BodyID] = []
        while let run = runs.first, run.last <= last ?? run.last {
            released += run.released
            runs[runs.startIndex].released = []
            runs.removeFirst()
        }
        return released
    }

    mutating func forgetReleased() {
        for place in runs.indices { runs[place].released = [] }
    }
}
