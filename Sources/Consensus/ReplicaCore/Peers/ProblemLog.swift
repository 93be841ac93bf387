import Raft

/// Decides when a member's problem is worth a line in the log: once when it begins, and once when it is over.
struct ProblemLog: Sendable {
    private struct Entry: Sendable {
        let node: NodeID
        let problem: NodeProblem
        let firstSeenAt: ClockReading
        var lastSeenAt: ClockReading
        var isLogged = false
    }

    private var entries: [Entry] = []

    /// - Parameters:
    ///   - findings: of all members, also those without problems.
    ///   - patience: in milliseconds. A problem that is often brief must last this long, and any problem must be gone this long.
    mutating func notes(on findings: [HealthReport.Finding], patience: UInt64, at now: ClockReading) -> [ReplicaNote] {
        for finding in findings {
            for problem in finding.problems.all {
                if let place = entries.firstIndex(where: { $0.node == finding.node && $0.problem == problem }) {
                    entries[place].lastSeenAt = now
                } else {
                    entries.append(Entry(node: finding.node, problem: problem, firstSeenAt: now, lastSeenAt: now))
                }
            }
        }
        var notes: [ReplicaNote] = []
        var kept: [Entry] = []
        for var entry in entries where findings.contains(where: { $0.node == entry.node }) {
            if entry.lastSeenAt == now {
                if !entry.isLogged, !entry.problem.isOftenBrief || now.milliseconds(since: entry.firstSeenAt) >= patience {
                    entry.isLogged = true
                    notes.append(.problem(entry.node, entry.problem, isOver: false))
                }
                kept.append(entry)
            } else if entry.isLogged, now.milliseconds(since: entry.lastSeenAt) < patience {
                kept.append(entry)
            } else if entry.isLogged {
                notes.append(.problem(entry.node, entry.problem, isOver: true))
            }
        }
        entries = kept
        return notes
    }
}
