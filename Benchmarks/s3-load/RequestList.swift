import NIOCore

/// Requests ready to be sent, end to end in one buffer: a million of them are one allocation.
struct RequestList: Sendable {
    private var bytes = ByteBuffer()
    private var ends: [Int] = []
    /// Sent after each head.
    var body = ByteBuffer()

    var count: Int { ends.count }

    mutating func append(_ head: String) {
        bytes.writeString(head)
        ends.append(bytes.writerIndex)
    }

    func head(_ index: Int) -> ByteBuffer {
        let start = index == 0 ? 0 : ends[index - 1]
        return bytes.getSlice(at: start, length: ends[index] - start) ?? ByteBuffer()
    }
}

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
