package import BodyIdentity
package import KeyValueStore
package import MetadataState

/// Chooses which of the queued bodies on one route move next. Each route has its own lane, so a slow store delays no other.
///
/// A lane goes through the queue in laps, one batch at a time. Its times are milliseconds of a monotonic clock.
package struct MoveLane: Sendable {
    /// The names of two outside stores; nil stands for the nodes' disks.
    package struct Route: Hashable, Sendable {
        package var source: String?
        package var target: String?

        package init(from source: String?, to target: String?) { (self.source, self.target) = (source, target) }
    }

    private struct Retry: Sendable {
        var delay: UInt64
        var notBefore: UInt64
        /// The last lap that found the body in the queue.
        var lap: Int
    }

    /// Bodies that move back share their log entries, and each `beginReturn` entry makes every member flush its state.
    private static let batchCountMax = 256
    private static let batchByteCountMax: UInt64 = 1 << 30
    private static let pauseMilliseconds: ClosedRange<UInt64> = 250...8_000
    /// Each attempt may leave a partial copy for `keep_days`, and damage rarely goes away by itself.
    private static let delayMillisecondsMax: (usual: UInt64, damaged: UInt64) = (300_000, 21_600_000)
    /// About 5 MB. Further failing bodies are tried in every lap.
    private static let retryCountMax = 100_000

    package let route: Route
    /// A whole lap has found nothing on this route.
    package private(set) var isFinished = false
    /// How long to wait before the next batch.
    package private(set) var restMilliseconds: UInt64 = 0
    private var cursor: BodyMove?
    private var lap = 0
    private var lapHasMoves = false
    /// Grows with success, so that an outage costs one attempt for each pause.
    private var batchCount = 16
    private var pause: UInt64 = 0
    private var retries: [BodyID: Retry] = [:]

    package init(_ route: Route) { self.route = route }

    package var failingCount: Int { retries.count }

    /// Reads one page of the queue, so the batch may be empty.
    package mutating func nextBatch(
        _ reader: MetadataReader<some KeyValueReader>, now: UInt64
    ) throws(MetadataReadError) -> [BodyMove] {
        let page = try reader.routedMoves(after: cursor)
        var (batch, byteCount) = ([BodyMove](), UInt64(0))
        for (move, route) in page {
            guard batch.count < batchCount, byteCount < Self.batchByteCountMax else { break }
            cursor = move
            guard route == self.route else { continue }
            lapHasMoves = true
            retries[move.body.id]?.lap = lap
            guard retries[move.body.id]?.notBefore ?? 0 <= now else { continue }
            batch.append(move)
            byteCount += move.body.length
        }
        restMilliseconds = page.isEmpty ? Self.pauseMilliseconds.lowerBound : 0
        if page.isEmpty {
            retries = retries.filter { [lap] in $0.value.lap == lap }
            (isFinished, cursor, lapHasMoves) = (!lapHasMoves, nil, false)
            lap += 1
        }
        return batch
    }

    package mutating func finished(_ batch: [BodyMove], failures: [BodyID: EngineError], now: UInt64) {
        guard !batch.isEmpty else { return }
        for move in batch {
            let earlier = retries.removeValue(forKey: move.body.id)
            guard let failure = failures[move.body.id], retries.count < Self.retryCountMax else { continue }
            let limit = failure.code == .corruption ? Self.delayMillisecondsMax.damaged : Self.delayMillisecondsMax.usual
            let delay = min(limit, 2 * (earlier?.delay ?? 500))
            retries[move.body.id] = Retry(delay: delay, notBefore: now + delay, lap: lap)
        }
        if batch.allSatisfy({ (failures[$0.body.id]?.code ?? .corruption) != .corruption }) {
            batchCount = 1
            pause = min(max(2 * pause, Self.pauseMilliseconds.lowerBound), Self.pauseMilliseconds.upperBound)
        } else {
            (batchCount, pause) = (min(4 * batchCount, Self.batchCountMax), 0)
        }
        restMilliseconds = pause
    }
}

extension MetadataReader {
    /// A page of the move queue, which is empty only at the end.
    package func routedMoves(after last: BodyMove?) throws(MetadataReadError) -> [(move: BodyMove, route: MoveLane.Route)] {
        var page: [(move: BodyMove, route: MoveLane.Route)] = []
        for move in try moves(after: last, countMax: 512) {
            page.append((move, MoveLane.Route(from: try bodyReference(move.body.id)?.copy?.store, to: move.target.store)))
        }
        return page
    }
}
