package import BodyIdentity
import NIOCore
package import ObjectDataStore
import Synchronization

/// What differs between the engines' scrubs: a cluster repairs damage, and a single node can only report it.
package protocol ScrubTarget: Sendable {
    /// False on a reader, which has nothing to scrub.
    var keepsFiles: Bool { get }
    /// Verifies one body and deals with its damage. - Throws: an error that says nothing about the body.
    func scrub(_ body: StoredBody, _ limiter: ByteRateLimiter) async throws
    /// Records where the scrub continues after a restart.
    func save(_ position: ScrubPosition) async
}

/// Reads every block of a node's body files once in each period, so that damage is found before a client needs the data.
package final class BodyScrub: Sendable {
    package enum Finding: Sendable { case sound, missing, damaged }

    package typealias Round = (verifiedByteCount: UInt64, totalByteCount: UInt64)

    package struct Figures: Sendable {
        /// Both since the start.
        package var verifiedByteCount: UInt64 = 0
        package var damagedBlockCount: UInt64 = 0
        /// Nil before the first round.
        package var round: Round?
    }

    /// Below this rate a round takes less than its period: a few bodies are not read a byte at a time.
    private static let bytesPerSecondMin: UInt64 = 1 << 20
    private static let pause = Duration.seconds(1)
    /// A crash repeats this much of a round, and the body that was being read.
    private static let saveInterval = Duration.seconds(60)

    package let references: BodyReferences
    private let files: ObjectDataStore
    private let counted = Mutex(Figures())

    package init(_ files: ObjectDataStore, _ references: BodyReferences) { (self.files, self.references) = (files, references) }

    package var figures: Figures { counted.withLock { $0 } }

    /// Each step finishes one round.
    /// - Parameter prepare: runs before the first round.
    package func worker(
        for target: any ScrubTarget, period: Duration, prepare: @escaping @Sendable () async throws -> Void = {}
    ) -> Worker {
        Worker("body-scrub", WorkerSchedule(every: Self.pause), unit: "bytes", state: ScrubPosition?.none) {
            [self] saved, context in
            if saved == nil { try await Self.awaitingDescriptors(on: context.clock, prepare) }
            var position = if let saved { saved } else { await files.loadScrubPosition() }
            defer { saved = position }
            let (begin, isResumed) = (context.clock.now, position.last != nil)
            try await finishRound(&position, target, period, context)
            // How long a resumed round has taken is unknown, so the next one does not wait.
            return isResumed ? .idle : .wait(max(Self.pause, period - begin.duration(to: context.clock.now)))
        } stop: { saved in
            if let saved { await target.save(saved) }
        }
    }

    private func finishRound(
        _ position: inout ScrubPosition, _ target: any ScrubTarget, _ period: Duration, _ context: WorkerContext
    ) async throws {
        let clock = context.clock
        var (limiter, savedAt) = (Self.limiter(for: position.totalByteCount, in: period, clock), clock.now)
        try await references.pass(after: position.last, while: { target.keepsFiles }) { body in
            // A round has begun, or has outgrown its total and might never end at the old rate.
            if position.verifiedByteCount + body.length > position.totalByteCount {
                let rest = try await references.byteCount(after: body.id)
                position.totalByteCount = position.verifiedByteCount + body.length + rest
                limiter = Self.limiter(for: position.totalByteCount, in: period, clock)
            }
            show(position, context)
            try await Self.awaitingDescriptors(on: clock) { try await target.scrub(body, limiter) }
            try Task.checkCancellation()
            position.last = body.id
            position.verifiedByteCount += body.length
            context.advance(by: body.length)
            context.succeed()
            if savedAt.duration(to: clock.now) >= Self.saveInterval {
                await target.save(position)
                savedAt = clock.now
            }
        }
        show(position, context)
        position = ScrubPosition()
        await target.save(position)
    }

    /// Repeats the work while clients hold all the files that may be open.
    private static func awaitingDescriptors(on clock: any WorkerClock, _ work: () async throws -> Void) async throws {
        while true {
            do { return try await work() } catch ObjectDataStoreError.tooManyOpenFiles { try await clock.sleep(for: pause) }
        }
    }

    private func show(_ position: ScrubPosition, _ context: WorkerContext) {
        counted.withLock { $0.round = (position.verifiedByteCount, position.totalByteCount) }
        context.setPass(done: position.verifiedByteCount, total: position.totalByteCount)
    }

    private static func limiter(for byteCount: UInt64, in period: Duration, _ clock: any WorkerClock) -> ByteRateLimiter {
        let rate = UInt64(exactly: (Double(byteCount) / (period / .seconds(1))).rounded()) ?? .max
        return ByteRateLimiter(bytesPerSecond: max(bytesPerSecondMin, rate), clock: clock)
    }

    /// Reads all of a body. A task that is cancelled gets the finding so far.
    ///
    /// - Parameters:
    ///   - repair: is given each damaged block, and returns whether it has dealt with it.
    ///   - unreadable: is told why a file that exists cannot be read, unless a damaged block is the reason.
    /// - Throws: an error that says nothing about the body, such as `.tooManyOpenFiles`.
    package func verify(
        _ body: StoredBody, _ limiter: ByteRateLimiter, repair: (_ block: UInt64, ObjectDataStoreError) async -> Bool,
        unreadable: (ObjectDataStoreError) -> Void = { _ in }
    ) async throws(ObjectDataStoreError) -> Finding {
        do throws(ObjectDataStoreError) {
            let reader = try await files.openReader(body)
            var offset: UInt64 = 0
            while offset < body.length, !Task.isCancelled {
                do throws(ObjectDataStoreError) {
                    let count = try await reader.read(at: offset, maxByteCount: ObjectDataReader.byteCountMax).readableBytes
                    offset += UInt64(count)
                    counted.withLock { $0.verifiedByteCount += UInt64(count) }
                    try? await limiter.spend(count)
                } catch {
                    guard case .damaged(_, let block?, _) = error else { throw error }
                    counted.withLock { $0.damagedBlockCount += 1 }
                    guard await repair(block, error) else { return .damaged }
                    // A read reports its first damaged block, so those before this one are sound.
                    offset = (block + 1) * UInt64(BodyFormat.blockByteCount)
                }
            }
            return .sound
        } catch {
            switch error {
            case .missing: return .missing
            case .damaged, .failed:
                unreadable(error)
                return .damaged
            case .noSpace, .reserved, .tooManyOpenFiles, .closed, .writerEnded: throw error
            }
        }
    }
}
