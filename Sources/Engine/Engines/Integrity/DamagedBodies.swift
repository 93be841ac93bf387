import BodyIdentity
import Logging
import MetadataState
import NIOCore
import NIOPosix
import ObjectDataStore
import Synchronization

/// The bodies that a single node's scrub and reads have found missing or damaged. There is no second copy, and the other blocks
/// may still be of use, so their files are never changed, moved or deleted.
final class DamagedBodies: ScrubTarget, BodyFallback {
    /// Each status looks them all up. Further ones are logged, and wait for the next round.
    private static let countMax = 10_000

    let scrubber: BodyScrub
    private let files: ObjectDataStore
    private let logger: Logger
    private let found: Mutex<[BodyID: StoredBody]>
    /// Locked only on the files' threads.
    private let saved: Mutex<DamagedBodiesFile>

    /// Blocks.
    init(_ files: ObjectDataStore, _ references: BodyReferences, _ configuration: LocalEngineConfiguration) {
        (self.files, logger, scrubber) = (files, configuration.logger, BodyScrub(files, references))
        let file = DamagedBodiesFile(configuration, countMax: Self.countMax)
        found = Mutex(file.bodies)
        saved = Mutex(file)
    }

    var keepsFiles: Bool { true }

    var directoryWorkers: [Worker] { [files.directoryWorker, files.diskWorker()] }

    /// Those that an object or an upload still needs.
    func current() async -> [StoredBody] {
        let ids = found.withLock { Array($0.keys) }
        if ids.isEmpty { return [] }
        let unneeded = (try? await scrubber.references.unneeded(among: ids)) ?? []
        return found.withLock { found in
            for id in unneeded { found[id] = nil }
            return Array(found.values)
        }
    }

    func scrub(_ body: StoredBody, _ limiter: ByteRateLimiter) async throws {
        var cause: String?
        let finding = try await scrubber.verify(body, limiter) { _, error in
            cause = "\(error)"
            return false
        } unreadable: { error in
            cause = "\(error)"
        }
        try Task.checkCancellation()
        guard finding == .sound else { return try await add(body, cause ?? "its file is \(finding)") }
        found.withLock { $0[body.id] = nil }
    }

    /// Reads the known ones at full speed, because their files may have been put back. - Returns: those that it has read.
    func recheck() async throws -> Set<StoredBody> {
        let known = Set(await current())
        for body in known { try await scrub(body, ByteRateLimiter(bytesPerSecond: nil)) }
        return known
    }

    func save(_ position: ScrubPosition) async {
        // The findings come first, so that a crash cannot leave the position beyond one that was not saved.
        await saveFindings()
        await files.saveScrubPosition(position)
    }

    private func saveFindings() async {
        _ = await files.threads.runBlocking { [self] in saved.withLock { file in file.save(found.withLock { $0 }) } }
    }

    func read(
        _ body: StoredBody, at offset: UInt64, maxByteCount: Int, after error: ObjectDataStoreError
    ) async throws(EngineError) -> ByteBuffer {
        if BodyStoreError(error).isLoss, found.withLock({ $0[body.id] == nil }) { try? await add(body, "\(error)") }
        throw EngineError(error)
    }

    private func add(_ body: StoredBody, _ cause: String) async throws {
        // The caller's reference may be hours old. A file is deleted only after the view that releases it is published.
        guard try await scrubber.references.unneeded(among: [body.id]).isEmpty else { return }
        logger.error("A body is damaged, and there is no other copy", metadata: ["body": "\(body.id)", "error": "\(cause)"])
        let isFirst = found.withLock { found in
            if found.count < Self.countMax { found[body.id] = body }
            return found.count == 1
        }
        if isFirst { await saveFindings() }
    }
}
