import Glibc
import Synchronization

/// `exit` destroys RocksDB's static objects while other threads still run. A thread that then uses or closes a database aborts the
/// process. Any thread may hold the last reference to a database, so a program cannot rule this out by closing its stores first.
package enum RocksDBExit {
    /// Both counts are negative once the process is exiting.
    private static let databaseCount = Atomic(0)
    private static let closingCount = Atomic(0)

    // MARK: In our programs

    /// Makes `exit` skip all other exit handlers if a database is still open. Otherwise they run, because the sanitizers and BOLT's
    /// instrumentation report from there. Call this right before `exit`, since the newest handler runs first.
    package static func prepare() {
        // The handler ignores its pointer.
        unsafe on_exit(
            { status, _ in
                if RocksDBExit.databaseCount.add(.min, ordering: .sequentiallyConsistent).oldValue == 0 { return }
                fflush(nil)
                _exit(status)
            }, nil)
    }

    static func willOpenDatabase() {
        if databaseCount.add(1, ordering: .sequentiallyConsistent).oldValue < 0 { waitForEnd() }
    }

    static func didCloseDatabase() { databaseCount.subtract(1, ordering: .sequentiallyConsistent) }

    // MARK: In every program, including those whose own exit handlers must run

    private static let waitingForClosers: Void = {
        atexit {
            RocksDBExit.closingCount.add(.min, ordering: .sequentiallyConsistent)
            while RocksDBExit.closingCount.load(ordering: .sequentiallyConsistent) != .min { usleep(1000) }
        }
    }()

    /// RocksDB has created its static objects by now, so our handler runs before their destructors.
    static func didOpenDatabase() { _ = waitingForClosers }

    /// Runs a step of closing a database. `exit` waits for a step that has begun, and later ones do not begin.
    static func closing(_ step: () -> Void) {
        if closingCount.add(1, ordering: .sequentiallyConsistent).oldValue < 0 {
            closingCount.subtract(1, ordering: .sequentiallyConsistent)
            waitForEnd()
            return step()
        }
        step()
        closingCount.subtract(1, ordering: .sequentiallyConsistent)
    }

    /// Returns only if the process outlives its exit by long, as when an exit handler waits for this thread.
    private static func waitForEnd() {
        for _ in 0..<100 { usleep(100_000) }
    }
}
