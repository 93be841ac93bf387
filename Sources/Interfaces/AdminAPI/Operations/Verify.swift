import AdminDocuments
import MetadataState
import NIOHTTP1
import Raft
import ReplicaCore

extension AdminRoute {
    /// In a cluster, it puts an entry into the log.
    static let verify = AdminRoute(
        .POST, "/metadata/verify", action: OperatorCommand.Action.verify.rawValue, audit: .always, hasBody: true
    ) {
        call throws(AdminError) in
        let isDeep = try RequestFields(call.body, known: ["deep"]).flag("deep") ?? false
        if let single = call.nodeIfAny?.single {
            return AdminJSON.encode(
                await single.verification(isDeep: isDeep, timeoutMilliseconds: try call.timeoutMilliseconds()))
        }
        let began = ContinuousClock.now
        guard case .verified(let comparison) = try await call.outcome(of: .verify) else {
            throw AdminError(.internalServerError, "InternalError", "The verification returned an unexpected result.")
        }
        var document = VerificationDocument(comparison)
        guard isDeep else { return AdminJSON.encode(document) }
        let (timeout, spent) = (try call.timeoutMilliseconds(), UInt64((ContinuousClock.now - began) / .milliseconds(1)))
        let rest = timeout - min(timeout, spent)
        document.add(await (try call.cluster).checkStores(at: comparison.index, timeoutMilliseconds: rest))
        return AdminJSON.encode(document)
    }
}

extension VerificationDocument {
    init(_ comparison: DigestComparison) {
        var counts: [StateDigest: Int] = [:]
        for digest in comparison.rows.compactMap(\.digest) { counts[digest, default: 0] += 1 }
        // Which nodes are right where a majority contradicts the rest; none is where there is no majority.
        let common = counts.first { 2 * $0.value > comparison.rows.count || counts.count == 1 }?.key
        let verdict: Verdict =
            !comparison.agrees ? .different : comparison.rows.contains { $0.digest == nil } ? .incomplete : .equal
        self.init(
            index: comparison.index.rawValue, verdict: verdict,
            nodes: comparison.rows.map { row in
                Node(
                    id: row.node.rawValue, digest: row.digest?.hexadecimal,
                    agrees: row.digest.flatMap { digest in common.map { $0 == digest } })
            })
    }

    fileprivate mutating func add(_ verdicts: [NodeID: StoreVerdict]) {
        for place in nodes.indices {
            nodes[place].records =
                switch verdicts[NodeID(nodes[place].id)] {
                case .sound: .sound
                case .damaged: .damaged
                case .checking: .checking
                case .silent, nil: .unknown
                }
        }
        if nodes.contains(where: { $0.records == .damaged }) {
            verdict = .different
        } else if verdict == .equal, nodes.contains(where: { $0.records != .sound }) {
            verdict = .incomplete
        }
    }
}
