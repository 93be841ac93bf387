/// What time it is, as far as an engine can tell: `CoordinatedEngine.time`. All values are milliseconds UTC.
///
/// Show and compare `now`. Before something is deleted or unlocked because a date has passed, ask `earliest`. None of the values is
/// monotonic, so measure durations with a monotonic clock. docs/internals/clocks.md has the guarantees.
package struct TimeBounds: Hashable, Sendable {
    /// A clock that is no further from the majority's is taken as it is, so that a healthy cluster corrects nothing.
    package static var toleranceMilliseconds: UInt64 { 250 }

    /// The best estimate: this node's clock, corrected if the majority contradicts it.
    package let now: UInt64
    /// The clocks of a majority of the voters have all reached it. 0: they are not known.
    package let earliest: UInt64
    /// The clocks of a majority of the voters have not passed it. `UInt64.max`: they are not known.
    package let latest: UInt64

    /// - Parameters:
    ///   - clock: what one node's clock says.
    ///   - majority: from `earliest` to `latest`.
    package init(clock: UInt64, majority: ClosedRange<UInt64>) {
        (earliest, latest) = (majority.lowerBound, majority.upperBound)
        let nearest = min(max(clock, earliest), latest)
        now = max(clock, nearest) - min(clock, nearest) <= Self.toleranceMilliseconds ? clock : nearest
    }

    /// Of a single node, whose clock is the only one.
    package init(clock: UInt64) { (now, earliest, latest) = (clock, clock, clock) }
}
