import BodyIdentity
import KeyValueStore
import MetadataState

extension RestoreProof {
    /// Makes every body local, so that the restore of a self-contained backup relies on no store. The bodies of a store that
    /// still works are queued to move out again. The state forgets the other stores.
    mutating func takeBodiesFromFile(_ state: OutsideState) async throws(BackupError) {
        var gone: Set<String> = []
        for record in state.stores {
            let name = record.name
            var outcome = "the bodies are on the nodes, and move back to \(name) in the background"
            if let obstacle = await finder.stores.obstacle(in: name) {
                gone.insert(name)
                outcome = "the bodies and buckets of \(name) are local now, because \(obstacle)"
            }
            if state.neededStores.contains(name) { findings.storeNotices.append("store     \(outcome)") }
        }
        // A task could still queue bodies for a store that is gone.
        if !gone.isEmpty, state.jobCount > 0 { try await amend([.finishPartTasks]) }

        let countMax = pageCount
        var lastCopy: OutsideCopy?
        repeat {
            let page = try await read { [lastCopy] saved throws(MetadataReadError) in
                try saved.copies(after: lastCopy, countMax: countMax)
            }
            var amendments: [StateAmendment] = []
            for record in page {
                if record.phase == .live { amendments.append(.moveOutAgain(record.copy)) }
                if gone.contains(record.copy.store) { amendments.append(.forgetCopy(record.copy)) }
            }
            try await amend(amendments)
            lastCopy = page.last?.copy
        } while lastCopy != nil
        if gone.isEmpty { return }

        var lastMove: BodyMove?
        repeat {
            let page = try await read { [lastMove] saved throws(MetadataReadError) in
                try saved.moves(after: lastMove, countMax: countMax)
            }
            let futile = page.filter { move in move.target.store.map { gone.contains($0) } ?? false }
            try await amend(futile.map { .cancelMove($0.body.id, for: $0.user) })
            lastMove = page.last
        } while lastMove != nil
        try await amend(gone.map { .forgetStore($0) })
    }
}
