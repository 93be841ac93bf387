/// The latency of each request. A histogram for each of 1,000 connections would take longer to clear than the measurement lasts.
struct Latencies: Sendable {
    private var microseconds: [Int] = []

    var count: Int { microseconds.count }
    var microsecondsMax: Int { microseconds.max() ?? 0 }

    mutating func record(nanoseconds: Int64) { microseconds.append(Int(max(nanoseconds, 0) / 1000)) }

    mutating func merge(_ other: Latencies) { microseconds += other.microseconds }

    /// Microseconds.
    /// - Parameter fraction: 0 ..< 1.
    func percentile(_ fraction: Double) -> Int {
        microseconds.isEmpty ? 0 : microseconds.sorted()[Int(Double(count) * fraction)]
    }
}
