/// A file system that holds some of a node's data.
package struct DiskDocument: Codable, Sendable, Equatable {
    package enum State: String, Codable, Sendable { case ok, low, full }

    /// One segment of the Raft log, or one table file.
    private static let freeBytesMin: UInt64 = 64 << 20
    /// Each large body is a file, and a snapshot or a compaction creates several.
    private static let freeInodesMin: UInt64 = 100

    /// The first of `kv_path`, `mx_path`, `log_dir` and `snapshot_dir` that is on it.
    package var name: String
    package var freeBytes: UInt64
    package var totalBytes: UInt64
    /// It is full with less than this.
    package var requiredBytes: UInt64
    package var state: State
    /// Present only if the file system is running out of them.
    package var inodesLeft: UInt64?

    package init(name: String, freeBytes: UInt64, totalBytes: UInt64, reservedBytes: UInt64) {
        (self.name, self.freeBytes, self.totalBytes) = (name, freeBytes, totalBytes)
        // Large bodies are refused below twice the reserve, so a node that gets only those never reaches the reserve itself.
        requiredBytes = max(name == "kv_path" ? 2 * reservedBytes : 0, Self.freeBytesMin)
        // A tenth of a very large disk is plenty.
        let lowBytes = max(2 * requiredBytes, min(totalBytes / 10, 100 * reservedBytes))
        state = freeBytes < requiredBytes ? .full : freeBytes < lowBytes ? .low : .ok
    }

    /// File systems without a limit report a total of 0, or more free ones than that.
    package mutating func noteInodes(free: UInt64, total: UInt64) {
        guard free < min(total / 10, 100_000) else { return }
        inodesLeft = free
        if state != .full { state = free < Self.freeInodesMin ? .full : .low }
    }

    /// To follow the free space in a sentence.
    package var inodeRemark: String { inodesLeft.map { ", \($0) inodes left" } ?? "" }
}
