import MetadataState

/// The rank of an operator's decision on which cluster serves (docs/formats/topology.md). A decision outranks all that it knows of,
/// whatever the clocks say. The clocks order those that know nothing of each other.
package struct Epoch: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Of a cluster that has seen no decision since `ClusterVersion.epochs`.
    package static let zero = Epoch(milliseconds: 0, revision: 0, random: 0)
    /// Clocks count for far less, and each decision adds only 1, so only damaged input gets here.
    private static let millisecondsMax: UInt64 = 1 << 52

    /// The time of the decision, UTC, unless a known epoch was later.
    package var milliseconds: UInt64
    /// All revisions of the epoch are greater.
    package var revision: UInt64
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
        self.random = random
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
