import MetadataState

/// The rank of an operator's decision on which cluster serves (docs/formats/topology.md). A decision outranks all that it knows of,
/// whatever the clocks say. The clocks order those that know nothing of each other.
package struct Epoch: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Of a cluster that has seen no decision since cluster version 14.
    package static let zero = Epoch(milliseconds: 0, revision: 0, random: 0)
    /// Clocks count for far less, and each decision adds only 1, so only damaged input gets here.
    private static let millisecondsMax: UInt64 = 1 << 52
    private static let retakenBit: UInt64 = 1 << 63
    /// So many low bits of `random` are left to chance in every kind of epoch.
    private static let tieBitCount: UInt64 = 10
    private static let tieMask: UInt64 = 1 << tieBitCount - 1

    /// The time of the decision, UTC, unless a known epoch was later.
    package var milliseconds: UInt64
    /// All revisions of the epoch are greater.
    package var revision: UInt64
    /// It breaks ties. It also tells which cluster the decision has founded or abandoned, or when a retaken one was first made.
    package var random: UInt64

    package init(milliseconds: UInt64, revision: UInt64, random: UInt64) {
        (self.milliseconds, self.revision, self.random) = (milliseconds, revision, random)
    }

    /// Makes a decision.
    ///
    /// - Parameters:
    ///   - lastRevision: the greatest that is known to have been given out.
    ///   - clock: milliseconds UTC.
    package init(above known: Epoch, lastRevision: UInt64 = 0, at clock: UInt64, random: UInt64) {
        let next = min(known.milliseconds, Self.millisecondsMax - 1) + 1
        milliseconds = max(next, min(clock, CoordinationState.takeoverMillisecondsMax))
        revision = CoordinationState.takeoverRevision(above: max(known.revision, lastRevision), at: clock)
        self.random = random & ~Self.retakenBit
    }

    /// A decision that names the cluster which it gives up, so that every node which learns the epoch can retake it.
    package init(above known: Epoch, abandoning other: ClusterID, at clock: UInt64, random: UInt64) {
        self.init(above: known, at: clock, random: other.rawValue & ~Self.tieMask | random & Self.tieMask)
    }

    /// Parses a `description`.
    package init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, let milliseconds = UInt64(parts[0]), let revision = UInt64(parts[1]),
            let random = UInt64(parts[2], radix: 16)
        else { return nil }
        self.init(milliseconds: milliseconds, revision: revision, random: random)
        guard isValid else { return nil }
    }

    package var description: String { "\(milliseconds)-\(revision)-\(String(random, radix: 16))" }

    var isValid: Bool { milliseconds <= Self.millisecondsMax && revision <= CoordinationState.takeoverRevisionMax }

    package static func < (first: Epoch, second: Epoch) -> Bool {
        (first.milliseconds, first.revision, first.random) < (second.milliseconds, second.revision, second.random)
    }
}

/// Whoever names a cluster knows of its founding, so giving it up comes after that, whatever the clocks say.
extension Epoch {
    /// The same decision just above `rival`, if it ranks below that but is known to be the later one.
    ///
    /// It keeps the rival's time, so a new decision that knows either epoch outranks both. Outbidding ends, because a retaken epoch
    /// is no founding, and only a decision that was first made later is retaken above it.
    package func retaken(above rival: Mandate, abandoned: [ClusterID]) -> Epoch? {
        guard self > .zero, self < rival.epoch, follows(rival, abandoned: abandoned) else { return nil }
        var next = Epoch(above: rival.epoch, lastRevision: revision, at: 0, random: 0)
        next.milliseconds = rival.epoch.milliseconds
        next.random = Self.retakenBit | firstMilliseconds << Self.tieBitCount | random & Self.tieMask
        return next > rival.epoch ? next : nil
    }

    private var isRetaken: Bool { random & Self.retakenBit != 0 }
    private var firstMilliseconds: UInt64 { isRetaken ? (random & ~Self.retakenBit) >> Self.tieBitCount : milliseconds }

    private func follows(_ rival: Mandate, abandoned: [ClusterID]) -> Bool {
        let other = rival.epoch
        // Retaking gains nothing against third clusters. The second condition excludes the abandoned one, whose time it has.
        if other.isRetaken { return other.firstMilliseconds < firstMilliseconds && firstMilliseconds < other.milliseconds }
        guard other.random == rival.cluster.rawValue & ~Self.retakenBit else { return false }
        // A founding can get ahead of the retaken epoch again, if `rejoin` lifts its revisions.
        let namesIt = isRetaken ? milliseconds == other.milliseconds : random ^ other.random <= Self.tieMask
        return namesIt || abandoned.contains(rival.cluster)
    }
}

extension [UInt8] {
    package mutating func append(epoch: Epoch) {
        for number in [epoch.milliseconds, epoch.revision, epoch.random] { appendLittleEndian(number) }
    }
}

extension BytesReader {
    package mutating func readEpoch() throws(DecodingFault) -> Epoch {
        let epoch = try Epoch(milliseconds: readUInt64(), revision: readUInt64(), random: readUInt64())
        guard epoch.isValid else { throw .invalid(field: "epoch") }
        return epoch
    }
}
