package import BodyIdentity
package import KeyValueStore
package import MetadataState
import NIOPosix

/// Replaces the state while the node serves. Readers keep their views of the old one until the new one is complete.
///
///     beginRestore ─► (the missing bodies are written) ─► pauseWrites ─► replaceState, or else endRestore
extension LocalEngine {
    /// No body is deleted from now on, because the next state may name it.
    package func beginRestore() async throws(EngineError) {
        if let failure = writer.failure { throw failure }
        guard await integrity.status().storeDamage == nil else {
            throw EngineError(
                .corruption, "this node's store is damaged, so restore into an empty directory with `rustfs-metadata restore`")
        }
        files.suspendDeletions()
    }

    /// Whether each body has a durable file. Nil: that cannot be known.
    package func holds(_ ids: [BodyID]) async -> [Bool]? { await files.keeps(ids) }

    /// Returns when the newest view has every write that has begun. Later ones wait for the end of the restore.
    package func pauseWrites() async { await writer.pause() }

    /// The store may be a mixture of two states. Views are not affected.
    package var isReplacingState: Bool { integrity.isStoreChanging }

    /// Ends the restore, unless it throws.
    ///
    /// - Parameter change: turns the saved state into the successor of the running one.
    /// - Throws: `.unknownOutcome` if the next start has to finish it. Writes fail until then.
    package func replaceState(
        with saved: RocksDBStore,
        change: @escaping @Sendable (_ running: RocksDBSnapshot, RocksDBTransaction) throws(MetadataStoreFailure) -> Void
    ) async throws(EngineError) {
        let (old, staged) = (try publication.view(), StagedState(in: keyValuePath, fileSystem))
        try await writer.replaceState { [self] () throws(EngineError) in
            let transaction = saved.makeTransaction()
            do throws(MetadataStoreFailure) { try change(old.snapshot, transaction) } catch { throw error.metadataError }
            do throws(KeyValueStoreError) { try saved.commit(transaction, durability: .buffered) } catch {
                throw EngineError(error)
            }
            integrity.beginChangeOfStore()
            do throws(EngineError) { try staged.stage(saved) } catch {
                if error.code != .unknownOutcome { integrity.endChangeOfStore() }
                throw error
            }
            do throws(EngineError) {
                try staged.finish(in: store)
                let loaded = try Self.load(store)
                integrity.endChangeOfStore()
                return loaded
            } catch { throw EngineError(.unknownOutcome, "\(error.detail); the node's next start completes the restore") }
        }
        endRestore()
        await releaseBodies(of: old)
    }

    package func endRestore() {
        // The staged state still needs its bodies, and the store cannot say which those are.
        if !isReplacingState { files.resumeDeletions() }
        writer.resume()
    }

    /// Those that the newest state does not need. If this fails, the next start sweeps them.
    private func releaseBodies(of old: EngineView) async {
        _ = await readThreads.runBlocking { [self] in
            guard let new = try? MetadataReader(publication.view().snapshot, tier: .all) else { return }
            var last: BodyID?
            while let page = try? MetadataReader(old.snapshot, tier: .all).localBodies(after: last, recordCountMax: 1000) {
                files.lifetimes.release(page.bodies.map(\.id).filter { (try? new.needsFile(of: $0)) == false })
                guard let next = page.next else { return }
                last = next
            }
        }
    }
}
