import Glibc
import Synchronization

/// `exit` destroys RocksDB's static objects while other threads still run. A thread that then uses or closes a database aborts the
/// process. Any thread may hold the last reference to a database, so a program cannot rule this out by closing its stores first.
package enum RocksDBExit {
    /// Negative once the static objects are being destroyed.
    private static let databaseCount = Atomic(0)

    /// Makes `exit` skip all other exit handlers if a database is still open. Otherwise they run, because the sanitizers and BOLT's
    /// instrumentation report from there. Call this right before `exit`, since the newest handler runs first.
    package static func prepare() {
        // The handler ignores its pointer.
        unsafe on_exit(
            { status, _ in
                let count = RocksDBExit.databaseCount.compareExchange(
                    expected: 0, desired: .min, ordering: .sequentiallyConsistent)
                if count.exchanged { return }
                fflush(nil)
                _exit(status)
            }, nil)
    }

    /// Never returns if the process is exiting.
    static func willOpenDatabase() {
        guard databaseCount.add(1, ordering: .sequentiallyConsistent).oldValue < 0 else { return }
        while true { pause() }
    }

    static func didCloseDatabase() { databaseCount.subtract(1, ordering: .sequentiallyConsistent) }
}
