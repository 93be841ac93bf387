import BodyIdentity
import InMemoryStorage
import KeyValueStore
import Maintenance
import MetadataState
import Raft
import ReplicaCore

/// What a restore has found out so far. It follows the server's `RestoreProof`.
private final class SimulatedProof {
    let restore: SimulatedRestore
    let node: SimulatedNode
    let store: InMemoryStore
    var claimed: Set<String> = []
    var openCount = 0
    var lost: Set<BodyID> = []
    var hasFailed = false

    init(_ restore: SimulatedRestore, on node: SimulatedNode) {
        (self.restore, self.node, store) = (restore, node, InMemoryStore(checkpoint: restore.backup.checkpoint))
    }

    var lineage: OutsideID { restore.attempt.id.lineage }
    var saved: SimulatedReader { MetadataReader(store.makeSnapshot(), tier: .all) }
}

/// A restore looks for its outside bodies while movers and collectors go on, after the stores have lost some of them.
extension SimulatedRestores {
    /// It stands in for a linearizable view.
    private var committed: SimulatedReader? { simulation.checker.map { MetadataReader($0.reference.snapshot, tier: .all) } }

    func prove(_ restore: SimulatedRestore, on node: SimulatedNode) throws {
        let proof = SimulatedProof(restore, on: node)
        guard let state = try proof.saved.outsideState() else { return sendFile(restore.number) }
        let copies = try proof.saved.copies(after: nil, countMax: .max).filter { $0.phase == .live }.map(\.copy)
        // No proof covers a later loss, so there is none while another restore can take effect.
        if simulation.checker?.reference.state.restore.preparation?.restore == restore.attempt.id {
            for copy in copies where try committed?.bodyReference(copy.body)?.copy != copy && random.chance(1, in: 2) {
                simulation.outside.oracle.lose(copy)
            }
        }
        let taking = ClaimTaking(restoringAs: proof.lineage, of: state.lineages, at: restore.backup.index.rawValue)
        simulation.outside.claims[taking.name] = .some(restore.attempt.id)
        func take(in stores: ArraySlice<String>) throws {
            guard let store = stores.first else {
                proof.openCount = copies.count + 1
                for copy in copies { try search(for: copy.body, after: nil, proof) }
                return try searchEnded(proof)
            }
            try simulation.outside.drive(taking.steps(in: store), in: store, on: node) { isWhole in
                guard let isWhole else { return self.fail(restore.number) }
                if isWhole { proof.claimed.insert(store) } else { self.simulation.outside.oracle.count(.lateClaim) }
                try take(in: stores.dropFirst())
            }
        }
        try take(in: state.stores.filter { $0.live.count > 0 }.map(\.name)[...])
    }

    private func search(for id: BodyID, after previous: BodySearch?, _ proof: SimulatedProof) throws {
        let displacing: Set<BodyID> = try committed?.displacing(among: [id], in: proof.saved) ?? []
        let search = try BodySearch(
            for: id, in: proof.saved, replacing: committed, displacing: displacing, claimed: proof.claimed, after: previous)
        try advance(search, getsFalseAnswers: previous == nil && random.chance(1, in: 4), proof)
    }

    private func advance(_ search: BodySearch, getsFalseAnswers: Bool, _ proof: SimulatedProof) throws {
        let (body, oracle) = (search.body, simulation.outside.oracle)
        func saw(_ isWhole: Bool?) throws {
            var search = search
            search.saw(isWhole.map { $0 ? .whole : .missing } ?? .unknown(reason: "no answer"))
            try advance(search, getsFalseAnswers: getsFalseAnswers, proof)
        }
        switch search.step {
        // Runs with restores have no local bodies.
        case .look(.nodes): return try saw(false)
        case .look(.claimed(let copy)):
            return simulation.outside.askStore(
                from: proof.node, { !getsFalseAnswers && oracle.isWhole(copy, length: body.length) }, then: saw)
        case .look(.unclaimed(let copy)):
            return simulation.outside.askStore(
                from: proof.node, { try !getsFalseAnswers && self.duplicate(copy, of: body, proof) }, then: saw)
        case .again: return try self.search(for: body.id, after: search, proof)
        case .found(.unclaimed(let copy)):
            guard let id = oracle.state?[store: copy.store]?.id else { preconditionFailure("a state never forgets a store") }
            try StateAmendment.apply([.useCopy(copy.duplicate(in: proof.lineage), storeID: id)], to: proof.store)
            oracle.count(.rescued)
        case .found: break
        case .undecided: proof.hasFailed = true
        case .lost: proof.lost.insert(body.id)
        }
        try searchEnded(proof)
    }

    private func duplicate(_ copy: OutsideCopy, of body: StoredBody, _ proof: SimulatedProof) throws -> Bool {
        let (oracle, target) = (simulation.outside.oracle, copy.duplicate(in: proof.lineage))
        guard oracle.isWhole(copy, length: body.length) else { return false }
        oracle.allow(target)
        for segment in 0..<OutsideSegments(length: body.length).count {
            try oracle.put(target.key(segment: segment), in: copy.store)
        }
        return true
    }

    /// All later expectations come from the amended state, so this is the only check that the restore gives up no more than it must.
    private func giveUpLostBodies(_ proof: SimulatedProof) throws {
        guard !proof.lost.isEmpty else { return }
        let (number, oracle, before) = (proof.restore.number, simulation.outside.oracle, proof.saved)
        for id in proof.lost.sorted() {
            let isReadable = try committed?.bodyReference(id) != nil
            try ensure(.namedCopiesAreWhole, !isReadable, "restore \(number) gives up \(id), which the cluster can read")
            if let saved = try before.bodyReference(id), let copy = saved.copy {
                let isWhole = oracle.isWhole(copy, length: saved.length)
                try ensure(.namedCopiesAreWhole, !isWhole, "restore \(number) gives up \(id), although its copy is whole")
            }
            oracle.count(.givenUp)
        }
        try StateAmendment.apply(before.objects(needing: proof.lost).map { .giveUp($0) }, to: proof.store)
        let remaining = Set(try versions(in: proof.saved))
        for version in try versions(in: before) where !version.flags.contains(.hasManifest) {
            let isLost = version.bodyID.map(proof.lost.contains) ?? false
            try ensure(
                .namedCopiesAreWhole, remaining.contains(version) != isLost,
                "restore \(number) \(isLost ? "keeps a version whose body is" : "gives up a version whose body is not") lost")
        }
    }

    private func versions(in reader: SimulatedReader) throws(MetadataReadError) -> [VersionRecord] {
        var found: [VersionRecord] = []
        var cursor = try reader.cursor(in: KeySchema.objects, from: [], to: [0xFF])
        while cursor.isValid {
            found.append(try cursor.decodeValue(VersionRecord.decode))
            try cursor.step()
        }
        return found
    }

    private func searchEnded(_ proof: SimulatedProof) throws {
        proof.openCount -= 1
        guard proof.openCount == 0 else { return }
        let (restore, store) = (proof.restore, proof.store)
        guard !proof.hasFailed, simulation.checker?.reference.state.restore.preparation?.restore == restore.attempt.id else {
            return fail(restore.number)
        }
        try giveUpLostBodies(proof)
        if let fork = try StateAmendment.forking(proof.saved.outsideState(), to: proof.lineage, claimed: proof.claimed) {
            try StateAmendment.apply([fork], to: store)
        }
        try simulation.outside.oracle.accepted(OutsideClaim.name(ofCluster: proof.lineage), of: proof.saved)
        try store.createCheckpoint(at: "proven")
        guard let checkpoint = store.checkpoint(at: "proven"), let values = try values(in: proof.saved) else {
            preconditionFailure("an amendment removes no bucket")
        }
        open[restore.number]?.backup = SimulatedBackup(
            checkpoint: checkpoint, index: restore.backup.index,
            digest: try MetadataStateMachine(loading: store.makeSnapshot()).digest, values: values)
        contents[restore.file.id] = checkpoint
        simulation.checker?.reference.keep(restore.file.id, checkpoint)
        sendFile(restore.number)
    }
}
