import KeyValueStore
import Telemetry

extension KeyValueStoreStatistic {
    var sample: MetricSample { .gauge("store_\(name)", Self.help[name] ?? "A statistic of the key-value store.", value) }

    private static let help = [
        "memtable_bytes": "Memory used by recent writes that are not in table files yet.",
        "immutable_memtables": "Full memtables that are waiting to be written to files.",
        "keys_estimate": "Estimated number of records. An object has several.",
        "table_readers_bytes": "Memory used by open table files, outside the block cache.",
        "sst_live_bytes": "Size of the current table files.",
        "sst_total_bytes": "Size of all table files, including old ones that readers still use.",
        "blob_live_bytes": "Size of the blob files, which hold objects of 4 to 128 KiB and records of 4 MiB or more.",
        "blob_garbage_bytes": "Space in the blob files that belongs to deleted objects.",
        "pending_compaction_bytes": "Estimated bytes that compactions have yet to rewrite.",
        "level0_files": "Table files that have not been compacted yet. Many of them slow down reads and writes.",
        "running_compactions": "Compactions in progress.",
        "running_flushes": "Flushes of memtables in progress.",
        "background_errors": "Flushes and compactions that have failed since the store was opened.",
        "snapshots": "Views of the store that readers hold. These are not Raft snapshots.",
        "oldest_snapshot_unix_seconds": "When the oldest view that a reader holds was created.",
        "write_stopped": "1 while writes wait for flushes or compactions.",
        "delayed_write_bytes_per_second": "The limit on writes while compactions are behind, or 0 if there is none.",
        "block_cache_bytes": "Memory used by the block cache.",
        "block_cache_pinned_bytes": "The part of the block cache that cannot be evicted.",
        "reclaimable_bytes": "Estimated disk space that deleted records still occupy.",
        "reclaim_compactions": "Compactions run to free disk space since the store was opened.",
        "listing_compactions": "Compactions run to clear deleted keys that slowed listings since the store was opened.",
    ]
}
