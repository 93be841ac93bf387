import CJemalloc

/// jemalloc, which takes the place of the C library's allocator for Swift and RocksDB.
enum Allocator {
    /// Has what a load has left free go back to the system within ten seconds. Without a thread of its own, jemalloc returns memory only
    /// while more is being allocated.
    static func configure() {
        var isOn = true
        unsafe mallctl("background_thread", nil, nil, &isOn, MemoryLayout<Bool>.size)
    }
}
