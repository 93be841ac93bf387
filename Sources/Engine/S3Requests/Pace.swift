/// Tells a slow answer from one that only drips. A timeout for each read cannot: one byte now and then would satisfy it forever.
package struct Pace: Sendable {
    /// About 1 KiB/s, which a link of 2 Mbit/s still gives each of 256 copies.
    private static let byteCountMin = 64 << 10

    let period: Duration
    private var byteCount = 0
    private var waited = Duration.zero

    package init(period: Duration = .seconds(60)) { self.period = period }

    /// - Parameter wait: for these bytes. Time in which nobody asked for any is not the server's fault.
    /// - Returns: whether the answer is still worth waiting for.
    package mutating func admits(_ count: Int, after wait: Duration) -> Bool {
        (byteCount, waited) = (byteCount + count, waited + wait)
        if byteCount >= Self.byteCountMin { self = Pace(period: period) }
        return waited < period
    }
}
