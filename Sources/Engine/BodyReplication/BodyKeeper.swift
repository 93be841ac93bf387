package import BodyCore
package import BodyIdentity
package import Engines
import Logging
package import MetadataState
package import NIOCore
import NIOPosix
package import ObjectDataStore
package import ReplicaCore
import Synchronization

/// Sees to it that this replica has the bodies that the state refers to, whole, and no others: fetches what is missing, repairs what is
/// damaged, has orphans abandoned.
///
/// One task takes the steps that the ledger decides. Reads of missing bodies are served from a peer meanwhile.
package final class BodyKeeper: BodyFallback {
    let exchange: BodyExchange
    let ledger: BodyLedger
    let store: ObjectDataStore
    let publication: EnginePublication
    let lifetimes: BodyLifetimes
    let threads: NIOThreadPool
    let settings: BodyKeeperSettings
    let logger: Logger
    let counts = Mutex(BodyCounts())
    let scrubber: BodyScrub
    /// Is told what is missing or lost when that changes.
    let onReport: @Sendable (ReplicaEvent) -> Void
    /// Said once for each time that it is so.
    let lacksSpace = Mutex(false)
    /// Puts an operation into the log. - Returns: whether it was applied.
    let commit: @Sendable (MetadataChange, _ holders: [UInt64]) async -> Bool
    let lostCount = Atomic(0)
    let clock: any WorkerClock
    private let origin: (instant: ContinuousClock.Instant, reading: ClockReading)

    package init(
        _ exchange: BodyExchange, publication: EnginePublication, settings: BodyKeeperSettings, clock: any WorkerClock,
        onReport: @escaping @Sendable (ReplicaEvent) -> Void,
        commit: @escaping @Sendable (MetadataChange, _ holders: [UInt64]) async -> Bool
    ) {
        self.exchange = exchange
        ledger = exchange.ledger
        store = exchange.store
        self.publication = publication
        lifetimes = exchange.hold.lifetimes
        threads = exchange.threads
        self.settings = settings
        self.clock = clock
        origin = (clock.now, BootClock.now)
        logger = exchange.logger
        self.onReport = onReport
        self.commit = commit
        scrubber = BodyScrub(exchange.store, BodyReferences(publication, threads: exchange.threads))
        exchange.follow(publication)
    }

    package var workers: [Worker] {
        let scrub = settings.scrubPeriodMilliseconds.map { [scrubber.worker(for: self, period: .milliseconds($0))] }
        return [repairWorker, recoveryWorker] + (scrub ?? [])
    }

    /// The workers' time, as the ledger takes it.
    var now: ClockReading {
        let elapsed = origin.instant.duration(to: clock.now) / .nanoseconds(1)
        return ClockReading(nanoseconds: origin.reading.nanoseconds + UInt64(elapsed))
    }

    /// Ends the workers' waits for peers.
    package func close() async {
        ledger.close()
        await exchange.close()
    }

    package var status: BodyKeeperStatus {
        let (missingCount, missingByteCount, orphanCount) = ledger.withState {
            ($0.missingCount, $0.missingByteCount, $0.orphanCount)
        }
        let scrub = scrubber.figures
        var counts = counts.withLock { $0 }
        counts.verifiedBytes = scrub.verifiedByteCount
        counts.damagedBlocks += scrub.damagedBlockCount
        return BodyKeeperStatus(
            missingCount: missingCount, missingByteCount: missingByteCount, orphanCount: orphanCount,
            lostCount: lostCount.load(ordering: .relaxed),
            importedByteCount: exchange.importedByteCount.load(ordering: .relaxed),
            transfers: exchange.figures, counts: counts, scrub: scrub.round)
    }

    // MARK: Reading what is not here

    package func read(
        _ body: StoredBody, at offset: UInt64, maxByteCount: Int, after error: ObjectDataStoreError
    ) async throws(EngineError) -> ByteBuffer {
        if await isLost(body.id) {
            // A member may have brought it already. Until that is in the log, it must not count as missing here.
            do throws(BodyStoreError) {
                return try await PeerBodyReader(self).read(body, at: offset, maxByteCount: maxByteCount)
            } catch let failure {
                throw failure.reported
            }
        }
        var count = maxByteCount
        let damagedBlock: UInt64? = if case .damaged(_, let block, _) = error { block } else { nil }
        if let damagedBlock, damagedBlock >= offset / UInt64(BodyFormat.blockByteCount) {
            // Not beyond it: what follows is read here, so that other damage is met, too.
            let end = (damagedBlock + 1) * UInt64(BodyFormat.blockByteCount)
            count = Int(min(UInt64(count), end - offset))
        }
        func refetch(isUrgent: Bool) {
            if case .missing = error { return ledger.suspectLoss(of: body, isUrgent: isUrgent) }
            ledger.addDamaged(body, isUrgent: isUrgent)
        }
        if damagedBlock == nil {
            // Before the peers are asked: the whole body may have come when they answer.
            refetch(isUrgent: true)
        } else {
            counts.withLock { $0.damagedBlocks += 1 }
        }
        let answer: BodyBytes
        do throws(BodyFailure) {
            answer = try await PeerBodyReader(self).blocks(of: body, covering: offset, maxByteCount: count)
        } catch let failure {
            refetch(isUrgent: false)
            // A reader's view may be older than the deletion on every other node.
            if case .missing = error, failure == .missing || failure == .unreachable || failure == .busy {
                throw EngineError(.unavailable, "no node currently has the body \(body.id)")
            }
            throw EngineError(error)
        }
        counts.withLock { $0.remoteReads += 1 }
        if let damagedBlock { await repair(body, block: damagedBlock, from: answer) }
        return answer.slice(at: offset, maxByteCount: maxByteCount)
    }

    /// Writes a damaged block anew; where that does not help, the whole body is fetched.
    func repair(_ body: StoredBody, block: UInt64, from answer: BodyBytes) async {
        let first = answer.offset / UInt64(BodyFormat.blockByteCount)
        guard block >= first else { return }
        var bytes = answer.bytes
        let skipped = Int(block - first) * BodyFormat.blockByteCount
        // The reader goes on from the end of the answer, and meets the block again.
        guard skipped < bytes.readableBytes else { return }
        bytes.moveReaderIndex(forwardBy: skipped)
        guard let content = bytes.readSlice(length: min(BodyFormat.blockByteCount, bytes.readableBytes)) else { return }
        do throws(ObjectDataStoreError) {
            try await store.repairBlock(body, block: block, content: content)
            counts.withLock { $0.repairedBlocks += 1 }
            logger.notice("a damaged block was repaired", metadata: ["body": "\(body.id)", "block": "\(block)"])
        } catch {
            logger.warning(
                "a damaged block cannot be repaired; fetching the whole body again",
                metadata: ["body": "\(body.id)", "block": "\(block)", "error": "\(error)"])
            ledger.addDamaged(body, isUrgent: true)
        }
    }
}

/// What a keeper has done since its start.
package struct BodyCounts: Sendable {
    package var repairedBodies: UInt64 = 0
    package var repairedBytes: UInt64 = 0
    package var repairedBlocks: UInt64 = 0
    package var damagedBlocks: UInt64 = 0
    package var verifiedBytes: UInt64 = 0
    package var remoteReads: UInt64 = 0
    package var abandonedBodies: UInt64 = 0
}

/// Which bodies a replica is missing, and which nothing refers to.
package struct BodyKeeperStatus: Sendable {
    package var missingCount: Int
    package var missingByteCount: UInt64
    /// Files without a reference when the last pass looked.
    package var orphanCount: Int
    /// Bodies that a promotion has marked as lost. They do not count as missing.
    package var lostCount = 0
    /// Received from other sites on the lane of bodies since the start.
    package var importedByteCount: UInt64 = 0
    package var transfers = BodyTransferFigures()
    package var counts: BodyCounts
    /// Nil before the first round.
    package var scrub: BodyScrub.Round?
}

/// How a keeper behaves.
package struct BodyKeeperSettings: Sendable {
    package var tickMilliseconds: Int64 = 200
    package var ledger = BodyLedgerSettings()
    /// Between two looks at the lost bodies, while there are few.
    package var recoveryMilliseconds = 500
    /// Bytes fetched in a second, at most; nil: as many as come.
    package var repairBytesPerSecond: UInt64? = 64 << 20
    /// In which every block is verified once; nil: never.
    package var scrubPeriodMilliseconds: UInt64? = 604_800_000

    package init() {}
}
