import BodyCore
package import BodyIdentity
package import Engines
import Logging
package import ObjectDataStore
import ReplicaCore

/// Repairs what the scrub finds, from the copies of other members.
extension BodyKeeper: ScrubTarget {
    package var keepsFiles: Bool { !exchange.isReader }

    package func scrub(_ body: StoredBody, _ limiter: ByteRateLimiter) async throws {
        guard ledger.withState({ $0.missing[body.id] == nil }) else { return }
        if try await !verify(body, limiter) { ledger.suspectLoss(of: body, isUrgent: false) }
    }

    package func save(_ position: ScrubPosition) async { await store.saveScrubPosition(position) }

    /// Reads all of a body and repairs what is damaged, or has the body fetched again. - Returns: false if it has no file.
    /// - Throws: an error that says nothing about the body, such as `.tooManyOpenFiles`.
    func verify(_ body: StoredBody, _ limiter: ByteRateLimiter) async throws(ObjectDataStoreError) -> Bool {
        let finding = try await scrubber.verify(body, limiter) { block, error in
            logger.warning("a block is damaged", metadata: ["body": "\(body.id)", "error": "\(error)"])
            let start = block * UInt64(BodyFormat.blockByteCount)
            let count = Int(min(UInt64(BodyFormat.blockByteCount), body.length - start))
            guard let answer = try? await exchange.fetch(body.id, at: start, byteCount: count).bytes else { return false }
            await repair(body, block: block, from: answer)
            return true
        }
        if finding == .damaged { ledger.addDamaged(body, isUrgent: false) }
        return finding != .missing
    }
}
