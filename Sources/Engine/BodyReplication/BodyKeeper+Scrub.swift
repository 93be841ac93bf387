import BodyIdentity
import Logging
import MetadataState
import ObjectDataStore
import ReplicaCore
import Synchronization

/// The scrub: reads every block again and again, each once a period, so that what rots on one disk is found while others have it.
extension BodyKeeper {
    /// Below this rate a round takes less than its period: a few bodies are not read a byte at a time.
    private static let bytesPerSecondMin: UInt64 = 1 << 20
    private static let idleMilliseconds: UInt64 = 1_000
    /// A crash repeats this much of a round, and the body that was being read.
    private static let saveMilliseconds: UInt64 = 60_000

    func scrub() async {
        guard let period = settings.scrubPeriodMilliseconds else { return }
        var position = await store.loadScrubPosition()
        while !Task.isCancelled {
            let begin = BootClock.now
            do {
                let isResumed = position.last != nil
                try await finishRound(&position, period)
                // How long a resumed round has taken is unknown, so the next one does not wait.
                let elapsed = isResumed ? period : BootClock.now.milliseconds(since: begin)
                try await Task.sleep(for: .milliseconds(max(Self.idleMilliseconds, period - min(period, elapsed))))
            } catch is CancellationError, ObjectDataStoreError.closed {
                break
            } catch {
                // A store that is withheld has been reported already.
                if (error as? EngineError)?.code != .unavailable {
                    logger.error("the scrub of bodies was interrupted", metadata: ["error": "\(error)"])
                }
                try? await Task.sleep(for: .milliseconds(Self.idleMilliseconds))
            }
        }
        await store.saveScrubPosition(position)
    }

    /// Verifies the bodies after the position, in the order of their ids.
    private func finishRound(_ position: inout ScrubPosition, _ period: UInt64) async throws {
        var pacer = Self.pacer(for: position.totalByteCount, in: period)
        var savedAt = BootClock.now
        var originEnd: BodyID?
        while !exchange.isReader, case let batch = try await references(after: position.last).bodies, !batch.isEmpty {
            for body in batch {
                if originEnd?.origin != body.id.origin { originEnd = try await lastReference(from: body.id) }
                // Newer bodies wait for the next round, or a busy origin would keep the scrub from reaching the others.
                if let originEnd, body.id > originEnd {
                    position.last = BodyID(origin: originEnd.origin, sequence: .max)
                    break
                }
                // A round has begun, or has outgrown its total and might never end at the old rate.
                if position.verifiedByteCount + body.length > position.totalByteCount {
                    position.totalByteCount = try await position.verifiedByteCount + body.length + byteCount(after: body.id)
                    pacer = Self.pacer(for: position.totalByteCount, in: period)
                }
                scrubProgress.withLock { $0 = BodyKeeperStatus.Scrub(position) }
                try await scrub(body, &pacer)
                try Task.checkCancellation()
                position.last = body.id
                position.verifiedByteCount += body.length
                if BootClock.now.milliseconds(since: savedAt) >= Self.saveMilliseconds {
                    await store.saveScrubPosition(position)
                    savedAt = BootClock.now
                }
            }
        }
        scrubProgress.withLock { $0 = BodyKeeperStatus.Scrub(position) }
        position = ScrubPosition()
        await store.saveScrubPosition(position)
    }

    /// Waits while clients hold all the files that may be open.
    private func scrub(_ body: StoredBody, _ pacer: inout Pacer) async throws {
        while ledger.withState({ $0.missing[body.id] == nil }) {
            do {
                if try await !verify(body, &pacer) { ledger.suspectLoss(of: body, isUrgent: false) }
                return
            } catch ObjectDataStoreError.tooManyOpenFiles {
                try await Task.sleep(for: .milliseconds(Self.idleMilliseconds))
            }
        }
    }

    private static func pacer(for byteCount: UInt64, in period: UInt64) -> Pacer {
        let rate = byteCount.multipliedFullWidth(by: 1000)
        return Pacer(
            bytesPerSecond: max(bytesPerSecondMin, rate.high >= period ? .max : period.dividingFullWidth(rate).quotient))
    }

    private func byteCount(after id: BodyID) async throws -> UInt64 {
        var (total, last) = (UInt64(0), id)
        while true {
            try Task.checkCancellation()
            let batch = try await references(after: last).bodies
            guard let next = batch.last else { return total }
            last = next.id
            for body in batch { total += body.length }
        }
    }
}
