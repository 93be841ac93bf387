import AdminDocuments
import Engines
import MetadataState

/// A single node answers with the documents of a cluster, so that the same tools can read them.
extension LocalEngine {
    static let nodeID: UInt64 = 1

    func statusDocument() async -> ClusterStatusDocument {
        let (status, found) = (status(), await integrity.status())
        let reason = status.isClosed ? "the engine is closed" : status.writeFailure
        let (index, version) = (status.appliedIndex, ClusterVersion.newest.rawValue)
        var files = ClusterStatusDocument.Bodies(
            missing: found.damagedBodyCount, missingBytes: found.damagedByteCount, unnamed: bodies.heldCount, repaired: 0,
            repairedBytes: 0, damagedBlocks: found.scrub.damagedBlockCount, repairedBlocks: 0, abandoned: 0,
            scrub: found.scrub.round.map { .init(verifiedBytes: $0.verifiedByteCount, totalBytes: $0.totalByteCount) })
        files.held = files.unnamed
        if bodies.isDiskFailing { files.diskFailing = true }
        var document = ClusterStatusDocument(
            clusterId: nil, nodeId: Self.nodeID, state: reason == nil ? "ready" : "stopped", reason: reason, leaderId: nil,
            term: 0, commitIndex: index, appliedIndex: index, lastIndex: index, version: version, supportedVersion: version,
            digest: status.digest, nodes: [], operation: nil, bodies: files)
        document.singleNode = true
        document.store = ClusterStatusDocument.Store(
            damage: found.storeDamage, checking: found.isCheckingStore, checkedMsAgo: found.millisecondsSinceStoreCheck,
            rebuilds: 0)
        return document
    }

    /// Unless it is deep, it reads nothing and reports the damage that is already known.
    func verification(isDeep: Bool, timeoutMilliseconds: UInt64) async -> VerificationDocument {
        let status = status()
        var row = VerificationDocument.Node(id: Self.nodeID, digest: status.digest, agrees: true)
        if isDeep {
            let verdicts = await integrity.verify(within: .milliseconds(timeoutMilliseconds))
            (row.records, row.bodies) = (.init(verdicts.records), .init(verdicts.bodies))
        } else {
            let known = await integrity.status()
            if known.storeDamage != nil { row.records = .damaged }
            if known.damagedBodyCount > 0 { row.bodies = .damaged }
        }
        let parts = [row.records, row.bodies].compactMap { $0 }
        let verdict: VerificationDocument.Verdict =
            parts.contains(.damaged) ? .different : parts.allSatisfy { $0 == .sound } ? .equal : .incomplete
        var document = VerificationDocument(index: status.appliedIndex, verdict: verdict, nodes: [row])
        document.singleNode = true
        if row.bodies == .damaged {
            // If the store is damaged too, it may be unable to name them.
            let objects = try? await integrity.damagedObjects(countMax: LostObjectDocument.pageCountMax)
            document.damagedObjects = objects?.map { LostObjectDocument(dating: $0) }
        }
        return document
    }
}

extension VerificationDocument.Records {
    fileprivate init(_ verdict: LocalIntegrity.Verdict) {
        self =
            switch verdict {
            case .sound: .sound
            case .damaged: .damaged
            case .unfinished: .checking
            case .unknown: .unknown
            }
    }
}
