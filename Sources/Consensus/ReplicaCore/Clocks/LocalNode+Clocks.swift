import MetadataState
package import Raft

/// How this node measures the members' clocks, and how a leader keeps the dates of operations with the majority of them.
///
/// A replica whose driver never sends `ReplicaEvent.wallClock` does none of this.
extension LocalNode {
    /// A clock that is further from the majority's is called off.
    package static var clockOffsetMillisecondsMax: Int64 { 1000 }

    // MARK: What is known

    /// Nil: too few clocks are known.
    package var majorityClock: ClockSpan? { clocks.majority }

    /// By how many milliseconds the member's clock is ahead of the majority's for certain; negative: behind. Nil: it is not known now.
    package func clockOffset(of node: NodeID) -> Int64? {
        guard let majority = clocks.majority else { return nil }
        return clocks.span(of: node, at: now, ageMax: node == id ? .max : settings.unreachableMilliseconds)?.offset(
            from: majority)
    }

    package var isClockOff: Bool { abs(clockOffset(of: id) ?? 0) > Self.clockOffsetMillisecondsMax }

    // MARK: Measuring

    mutating func take(wallClock milliseconds: UInt64) {
        hasWallClock = true
        clocks.take(milliseconds, of: id, askedAt: now, at: now)
        countClocks()
    }

    private mutating func countClocks() {
        if hasWallClock { clocks.count(core.configuration, own: id, at: now) }
    }

    /// Asks all other members, if it is time.
    mutating func askForClocks() {
        guard hasWallClock else { return }
        let pause = awaitsClocks || isCutOff ? settings.reportMilliseconds : settings.statusMilliseconds
        if let asked = clocks.asked, now.milliseconds(since: asked.last) < pause { return }
        clocks.asked = (clocks.asked?.first ?? now, now)
        countClocks()
        for member in core.configuration.members where member != id { askForClock(of: member) }
    }

    mutating func askForClock(of node: NodeID) {
        guard hasWallClock, core.configuration.members.hasSorted(node) else { return }
        peers.asked(node, at: now)
        send(.clockRequest(ClockRequest(start: start, sentAt: now)), to: node)
    }

    mutating func answer(_ request: ClockRequest, from sender: NodeID) {
        guard let own = clocks.span(of: id, at: now)?.range(at: now) else { return }
        let milliseconds = own.lowerBound + (own.upperBound - own.lowerBound) / 2
        send(.clockAnswer(ClockAnswer(request: request, milliseconds: milliseconds)), to: sender)
    }

    mutating func take(_ answer: ClockAnswer, from sender: NodeID) {
        guard hasWallClock, answer.request.start == start, answer.request.sentAt <= now else { return }
        peers.reached(sender)
        measuredRoundTrip(to: sender, since: answer.request.sentAt)
        clocks.take(answer.milliseconds, of: sender, askedAt: answer.request.sentAt, at: now)
        countClocks()
    }

    // MARK: Dating

    /// A leader must not take operations yet: it knows too few clocks, or those that it knows disagree and another may still answer.
    var awaitsClocks: Bool {
        guard hasWallClock else { return false }
        guard let majority = clocks.majority else { return true }
        guard !clocks.hasHeardAllVoters, majority.high - majority.low > Self.clockOffsetMillisecondsMax else { return false }
        return now.milliseconds(since: clocks.asked?.first ?? now) < settings.unreachableMilliseconds
    }

    /// The commands as a leader appends them: an operation whose date the majority contradicts gets the nearest one that it allows.
    func dated(_ commands: [ForwardedCommand]) -> [ForwardedCommand] {
        guard let majority = clocks.majority?.range(at: now) else { return commands }
        var dated = commands
        for place in commands.indices {
            guard let proposed = commands[place].payload.operationTimestamp else { continue }
            let allowed = TimeBounds(clock: proposed, majority: majority).now
            if allowed != proposed { dated[place].payload = commands[place].payload.withOperationTimestamp(allowed) }
        }
        return dated
    }
}

/// The timestamp ends the header of an operation in every layout (docs/formats/operation.md), so nothing has to be decoded.
extension Payload {
    private static var timestampRange: Range<Int> {
        let end = Command.operationHeaderByteCount + MetadataOperation.headerByteCount
        return end - 8..<end
    }

    /// Nil: it is another command.
    fileprivate var operationTimestamp: UInt64? {
        let start = range.lowerBound
        guard range.count >= Self.timestampRange.upperBound, storage[start + 1] == Command.operationCode else { return nil }
        var timestamp: UInt64 = 0
        for place in Self.timestampRange.reversed() { timestamp = timestamp << 8 | UInt64(storage[start + place]) }
        return timestamp
    }

    fileprivate func withOperationTimestamp(_ timestamp: UInt64) -> Payload {
        var bytes = Array(slice)
        for (number, place) in Self.timestampRange.enumerated() {
            bytes[place] = UInt8(truncatingIfNeeded: timestamp >> (8 * number))
        }
        return Payload(bytes)
    }
}
