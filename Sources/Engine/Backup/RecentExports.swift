/// The progress of a node's latest exports, so that a client still finds its own after others have begun.
package struct RecentExports: Sendable {
    package static let countMax = 16
    /// Of all exports but the latest together, because each lost object takes memory.
    package static let lostCountMax = 100_000

    /// Oldest first. Only the last one can be running.
    private var exports: [BackupProgress] = []

    package init() {}

    package var latest: BackupProgress? { exports.last }

    package subscript(id: String) -> BackupProgress? { exports.first { $0.exportID == id } }

    /// Forgets the oldest exports that exceed the limits.
    package mutating func add(_ progress: BackupProgress) {
        while exports.count >= Self.countMax || exports.reduce(0, { $0 + $1.lost.count }) > Self.lostCountMax {
            exports.removeFirst()
        }
        exports.append(progress)
    }

    mutating func changeLatest(_ change: (inout BackupProgress) -> Void) {
        if let last = exports.indices.last { change(&exports[last]) }
    }
}
