/// What one column family holds, as far as it tells where deleted records take up space.
package struct FamilyFiles: Sendable {
    package struct Table: Sendable {
        package var number: UInt64
        package var level: Int
        package var byteCount: Int
        /// Stands for its range of keys: only the order of these numbers means something.
        package var keys: ClosedRange<Int>
        /// With the deletions. 0: not known yet.
        package var entryCount: Int
        package var deletionCount: Int
        /// Every reader sees its deletions, so that a compaction may drop what they delete.
        package var isSettled: Bool
        package var oldestBlobFile: UInt64?
        /// Whether it overlaps the `DeletedRun` that the files were listed for.
        package var overlapsRun: Bool

        package init(
            number: UInt64, level: Int, byteCount: Int, keys: ClosedRange<Int>, entryCount: Int, deletionCount: Int = 0,
            isSettled: Bool = true, oldestBlobFile: UInt64? = nil, overlapsRun: Bool = true
        ) {
            (self.number, self.level, self.byteCount, self.keys) = (number, level, byteCount, keys)
            (self.entryCount, self.deletionCount) = (entryCount, deletionCount)
            (self.isSettled, self.oldestBlobFile, self.overlapsRun) = (isSettled, oldestBlobFile, overlapsRun)
        }
    }

    package struct BlobFile: Sendable {
        package var number: UInt64
        /// Both with the garbage.
        package var blobCount: Int
        package var byteCount: Int
        /// Of blobs that no table refers to any more. RocksDB removes a file that has nothing else.
        package var garbageByteCount: Int

        package init(number: UInt64, blobCount: Int, byteCount: Int, garbageByteCount: Int) {
            (self.number, self.blobCount) = (number, blobCount)
            (self.byteCount, self.garbageByteCount) = (byteCount, garbageByteCount)
        }

        var liveByteCount: Int { byteCount - garbageByteCount }
    }

    package var tables: [Table] = []
    /// The oldest first.
    package var blobFiles: [BlobFile] = []
    package var lastLevel = 6
    /// Of the memtable that takes writes.
    package var memtable = (byteCount: 0, entryCount: 0, deletionCount: 0)

    package init() {}
}
