import Engines
package import MetadataState
import Migration
import Synchronization

/// How a key's copy differs.
package struct MirrorDifference: Sendable {
    package enum Kind: String, Sendable {
        /// The target has no such object.
        case missing
        case content
        case metadata
        case tags
        /// The target lacks newer versions.
        case versions
        /// The target still has an object whose deletion is to be copied.
        case deleted
        /// It cannot be copied, or not whole.
        case skipped
        /// Only the target has such an object. The mirror leaves it alone.
        case extra
    }

    package let key: ObjectKey
    package let kind: Kind
    /// Why it is skipped.
    package let reason: String?
}

/// A stretch of keys that was compared.
package struct MirrorComparison: Sendable {
    package var keyCount = 0
    /// By key.
    package var differences: [MirrorDifference] = []
    /// The next stretch begins after this key; nil: this was the last one.
    package var next: ObjectKey?
}

/// Why the two sides could not be compared, for the operator.
package struct MirrorFailure: Error, CustomStringConvertible {
    package let description: String
}

extension Mirror {
    /// No key is begun beyond these limits of a stretch.
    private static let stretchKeyCountMax = 1000
    private static let stretchTimeMax = Duration.seconds(5)

    /// Compares content, metadata and tags key by key, and changes nothing. Any node can do that.
    /// - Parameter after: empty: from the first key.
    package func compare(after: [UInt8]) async throws(MirrorFailure) -> MirrorComparison {
        do {
            _ = try await engine.awaitRead(.linearizable)
            var (pairs, result) = (try await KeyPairs(self, after: after), MirrorComparison())
            let deadline = ContinuousClock.now + Self.stretchTimeMax
            let found = Mutex<[MirrorDifference]>([])
            var (highest, pairCount) = (ObjectKey?.none, 0)
            try await inParallel(settings.concurrency) {
                // A target that lists in another order can give keys from before the start, which must not end a stretch.
                if let highest, after.lexicographicallyPrecedes(highest.bytes),
                    pairCount >= Self.stretchKeyCountMax || deadline < .now
                {
                    result.next = highest
                    return KeyPairs.Pair?.none
                }
                guard let pair = try await pairs.next() else { return nil }
                highest = max(highest ?? pair.sides.key, pair.sides.key)
                pairCount += 1
                if !pair.ours.isEmpty { result.keyCount += 1 }
                return pair
            } work: { [self] pair in
                if let difference = try await difference(in: pair) { found.withLock { $0.append(difference) } }
            }
            result.differences = found.withLock { $0 }.sorted { $0.key < $1.key }
            return result
        } catch { throw MirrorFailure(description: Self.text(of: error)) }
    }

    private func difference(in pair: KeyPairs.Pair) async throws -> MirrorDifference? {
        let key = pair.sides.key
        if !pair.ours.isEmpty {
            let plan = try await pair.sides.plan(for: .comparison(.init(isListed: !pair.theirs.isEmpty)))
            if !plan.steps.isEmpty {
                return MirrorDifference(key: key, kind: plan.difference, reason: state.withLock { $0.obstacle(of: key) })
            }
            // Only the feed can tell that from a write that is still on its way.
            if plan.isHeld {
                return MirrorDifference(key: key, kind: .content, reason: state.withLock { $0.obstacle(of: key) })
            }
            if let obstacle = plan.obstacle { return MirrorDifference(key: key, kind: .skipped, reason: obstacle) }
        }
        return try await pair.isExtra() ? MirrorDifference(key: key, kind: .extra, reason: nil) : nil
    }
}
