/// The log's sizes. Everything that grows has its bound here.
package struct LogSettings: Sendable {
    /// A multiple of 4 KiB. Files of another size are used as they are, and not reused.
    package var segmentByteCount = 64 << 20
    /// How many segments are made ahead of use, so that a full disk is known before the log needs it.
    package var reserveCountMin = 2
    /// How many released segments are kept for reuse; more are deleted. A busy log grows by a gibibyte between two snapshots,
    /// and each segment of that which is not reused is written twice, first with zeros.
    package var reserveCountMax = 18
    /// This much of the log stays behind a snapshot, for followers that are a little behind.
    package var retainedByteCountMin: UInt64 = 64 << 20
    /// Recovery reads so many of the newest entries, for the cache of the Raft core. The log itself keeps none in memory.
    /// More bytes than `RaftSettings.cacheByteCountMax` are of no use.
    package var newestEntryCountMax = 65_536
    package var newestByteCountMax = 32 << 20
    /// Opens a log that has lost either end. This is only for saving what is left: a node must not vote with such a log.
    package var acceptsLostEnd = false

    package init() {}
}
