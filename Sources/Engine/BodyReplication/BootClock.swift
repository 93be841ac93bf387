import Glibc
package import ReplicaCore

/// The clock that a replica lives by: CLOCK_BOOTTIME, which goes on while the machine is suspended.
package enum BootClock {
    package static var now: ClockReading {
        var time = timespec()
        // It writes one `timespec`.
        unsafe clock_gettime(CLOCK_BOOTTIME, &time)
        return ClockReading(nanoseconds: UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec))
    }
}
