/// How a `RocksDBStore` is opened. The defaults keep a node with a million objects well under 512 MiB of memory;
/// docs/decisions/0001-key-value-store.md has the reasons.
package struct RocksDBOptions: Sendable {
    /// Commits go to RocksDB's write-ahead log (a single node). Without it (a replica, whose log is Raft's) a crash loses
    /// what was committed after the last flush, over all families at one point of the commit order.
    package var usesWriteAheadLog = true
    /// The files exist only in memory, and are gone when the store closes. The path is then just a name.
    package var isInMemory = false
    /// Blocks, index, filters and large values read lately, in bytes. Shared by all families.
    package var blockCacheBytes = 128 << 20
    /// Records are compressed, read and kept in the cache by blocks of about this size, in bytes. Larger ones cost a point read little
    /// (within a block a hash index leads to the key), and a listing fewer steps from one to the next.
    package var blockBytes = 16 << 10
    /// Once the tables are this many times as large as the cache, new ones get partitioned filters and indexes. A cache miss then
    /// reads 4 KiB instead of megabytes, but every lookup takes an extra step.
    package var partitioningCacheMultiple = 4
    /// One family's memtable is written to a file beyond this, in bytes.
    package var writeBufferBytes = 32 << 20
    /// All memtables together; the largest is written to a file beyond this, in bytes.
    package var writeBuffersBytesMax = 64 << 20
    /// The log is kept below this by flushing the families that hold its oldest file, in bytes.
    package var writeAheadLogBytesMax: UInt64 = 192 << 20
    /// Values of this size or more go to blob files, in families that hold large values, in bytes.
    package var blobBytesMin: UInt64 = 4 << 10
    /// Compactions cut their output into table files of about this size, in bytes.
    package var tableFileBytes: UInt64 = 64 << 20
    /// Table and blob files kept open, at most; fewer where the process may open few. Each costs a descriptor and a little memory;
    /// beyond it, they are opened again when read, and a `.memory` read of one that is not open is `.incomplete`.
    package var openFilesMax = 65_536
    /// The free space below which the engine refuses writes, in bytes. Below twice as much, the store reclaims space at a higher cost.
    package var reservedBytes = 256 << 20
    /// Between two looks for space that can be reclaimed.
    package var reclaimLookMilliseconds = 2000
    /// Flushes and compactions that run at once. More would allow a second compaction, which could fill the disk while
    /// `RocksDBReclaimer` lifts the limit on space for its own.
    package var backgroundJobs = 2
    package var bloomBitsPerKey = 10.0
    /// The share of `writeBufferBytes` that is set aside for each memtable's filter. Records take up some 300 bytes, so this gives each
    /// about as many bits as a table file's filter does.
    package var memtableBloomRatio = 0.005
    /// Takes what RocksDB complains of: warnings and worse. Called on any thread, RocksDB's own among them, by several at once, and
    /// sometimes with its locks held: it must not block for long, nor use the store. Nil: nothing does. There is no log file.
    package var log: (@Sendable (RocksDBLogLine) -> Void)?
    /// Called when a read meets a damaged file, on the reader's thread. It must not block.
    package var onCorruption: (@Sendable (KeyValueStoreError) -> Void)?

    package init() {}

    /// How many files a store keeps open in a process that may open `descriptorCountMax`.
    ///
    /// All stores together stay within a quarter of those: the live one takes an eighth, and the rest is for its logs and compactions
    /// and for the checkpoints that a snapshot, a backup and a check may be reading at the same time. Those are read in order
    /// and with a small cache, so more open files would only cost memory.
    package func openFileCount(descriptorCountMax: Int, isReadOnly: Bool) -> Int {
        min(openFilesMax, isReadOnly ? min(512, descriptorCountMax / 48) : descriptorCountMax / 8)
    }
}
