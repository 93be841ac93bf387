import Raft

/// The processes that have spoken for one member's disk, as far as this node has heard them.
///
/// A member's processes follow each other, and each begins with a higher start count and with all the committed entries of the one
/// before. A process that begins with less was started from an old copy. One that speaks again after another has a twin.
struct ProcessHistory: Sendable {
    private struct Progress: Sendable {
        var start: UInt64
        var held: LogIndex
    }

    private struct Process: Sendable {
        let id: UInt64
        var progress: Progress
        /// How far the disk had come before it was rolled back; nil: it was not.
        var lost: Progress?
    }

    /// Enough to recognize a twin among a few restarts.
    private static let countMax = 4

    /// The one that spoke last is the last.
    private var processes: [Process] = []
    /// When a process last spoke that another one had followed.
    private(set) var overlappedAt: ClockReading?

    var isRolledBack: Bool { processes.last?.lost != nil }

    mutating func take(_ report: HealthReport, at now: ClockReading) {
        var process = Process(id: report.process, progress: Progress(start: report.start, held: report.held))
        if let place = processes.firstIndex(where: { $0.id == process.id }) {
            let known = processes.remove(at: place)
            process.progress.held = max(process.progress.held, known.progress.held)
            process.lost = known.lost
            if place < processes.count, let twin = processes.last {
                overlappedAt = now
                // Which of the two was heard first is chance. The copy is the one that has less.
                process.lost = process.progress.held < twin.progress.held ? twin.progress : nil
                processes[processes.count - 1].lost = twin.progress.held < process.progress.held ? process.progress : nil
            }
        } else if let previous = processes.last {
            let reached = Progress(
                start: max(previous.progress.start, previous.lost?.start ?? 0),
                held: max(previous.progress.held, previous.lost?.held ?? .zero))
            if report.start <= reached.start || report.lastIndexAtStart < reached.held { process.lost = reached }
        }
        processes.append(process)
        if processes.count > Self.countMax { processes.removeFirst() }
    }
}
