import Glibc
import Synchronization

/// What Prometheus clients tell of their process everywhere, from `/proc` (proc(5)).
package struct ProcessMetrics: Sendable {
    private let startTimeSeconds: Double?
    private let ticksPerSecond = Double(sysconf(Int32(_SC_CLK_TCK)))
    private let pageBytes = Double(sysconf(Int32(_SC_PAGESIZE)))

    package init() {
        // When the machine was started; `/proc/stat` has it too, which a service need not see (`ProcSubset=pid`).
        let boot = Self.seconds(CLOCK_REALTIME) - Self.seconds(CLOCK_BOOTTIME)
        // Field 22, counted from 1, is the start in ticks since then.
        let start = Self.statFields().flatMap { $0.count > 19 ? Double($0[19]) : nil }
        let ticks = Double(sysconf(Int32(_SC_CLK_TCK)))
        startTimeSeconds = start.map { boot + $0 / ticks }
    }

    private static func seconds(_ clock: clockid_t) -> Double {
        var time = timespec()
        // It writes one `timespec`.
        unsafe clock_gettime(clock, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    /// Reads a handful of files of the kernel's memory; what cannot be read is left out.
    package func samples() -> [MetricSample] {
        var samples: [MetricSample] = []
        func add(_ name: String, _ help: String, kind: MetricSample.Kind = .gauge, _ value: Double?) {
            if let value { samples.append(MetricSample(name: name, help: help, kind: kind, value: value)) }
        }
        if let fields = Self.statFields(), fields.count > 21 {
            if let user = Double(fields[11]), let system = Double(fields[12]) {
                let seconds = (user + system) / ticksPerSecond
                add("process_cpu_seconds_total", "User and system CPU time spent in seconds.", kind: .counter, seconds)
            }
            add("process_threads", "Number of threads.", Double(fields[17]))
            add("process_virtual_memory_bytes", "Virtual memory size in bytes.", Double(fields[20]))
            add("process_resident_memory_bytes", "Resident memory size in bytes.", Double(fields[21]).map { $0 * pageBytes })
        }
        add("process_open_fds", "Number of open file descriptors.", Self.openDescriptorCount().map { Double($0) })
        var limit = rlimit()
        // It writes one `rlimit`.
        if unsafe getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 {
            add("process_max_fds", "Maximum number of open file descriptors.", Double(limit.rlim_cur))
        }
        add("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", startTimeSeconds)
        return samples
    }

    /// The fields of `/proc/self/stat` after the command's name, which may hold spaces and parentheses: the first is the state.
    private static func statFields() -> [Substring]? {
        guard let line = lines(of: "/proc/self/stat").first, let end = line.lastIndex(of: ")") else { return nil }
        return line[line.index(after: end)...].split(separator: " ")
    }

    private static func openDescriptorCount() -> Int? {
        // The stream is this function's alone, and what it returns is only compared with nothing.
        guard let directory = unsafe opendir("/proc/self/fd") else { return nil }
        defer { unsafe closedir(directory) }
        var count = 0
        while unsafe readdir(directory) != nil { count += 1 }
        // Without `.`, `..` and the descriptor of the directory itself.
        return max(0, count - 3)
    }

    private static func lines(of path: String) -> [Substring] {
        // Each call gets a buffer together with its length.
        let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 16 << 10)
        while true {
            let count = unsafe read(descriptor, &chunk, chunk.count)
            guard count > 0 else { break }
            bytes += chunk[..<count]
        }
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
    }
}
