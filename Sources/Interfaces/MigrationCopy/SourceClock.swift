import NIOHTTP1
import S3Requests
import TextFormats

/// How the source's dates relate to ours. A copy is never dated ahead of our clock, so it may look older than its original.
struct SourceClock: Sendable {
    /// Signatures allow clocks to differ by this much.
    static let skewMillisecondsMax: UInt64 = 15 * 60_000

    /// How far it is ahead at most; 0 if nothing shows that it is ahead.
    var leadMilliseconds: UInt64 = 0
    /// What the source dates from this time on was written after the measurement.
    var measuredMilliseconds = UInt64.max

    static func measure(_ source: S3Client, against target: S3Client, bucket: String) async -> SourceClock {
        // Asking ours before and after keeps a slow answer from looking like a lead. Headers give whole seconds.
        guard let before = await target.date(asking: bucket), let theirs = await source.date(asking: bucket),
            let after = await target.date(asking: bucket), theirs <= after + skewMillisecondsMax
        else { return SourceClock() }
        let lead = theirs > max(before, after) + 1000 ? min(theirs + 1000 - before, skewMillisecondsMax) : 0
        return SourceClock(leadMilliseconds: lead, measuredMilliseconds: theirs + 1000)
    }
}

extension S3Client {
    /// The time by the server's clock.
    func date(asking bucket: String) async -> UInt64? {
        let date = try? await send(.init(method: .HEAD, bucket: bucket)).headers.first(name: "date")
        return date.flatMap(HTTPDate.milliseconds)
    }
}
