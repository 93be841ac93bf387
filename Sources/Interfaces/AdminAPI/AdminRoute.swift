import AdminDocuments
package import NIOHTTP1
import ReplicaCore

/// One authenticated operation of the administration interface: a file in `Operations` for each.
package struct AdminRoute: Sendable {
    /// Which calls are certain to get an audit line. The others may share one (`AdminAudit`).
    enum Audit {
        /// For whatever changes something.
        case always
        /// The route's `event` tells from the request whether it changes something.
        case ifCommand
        /// For reads: only if the caller has shown credentials.
        case withCredentials
    }

    package let method: HTTPMethod
    /// With `{id}` where the id of a node, a lease, a token or a lineage, or the name of a bucket, an outside store or a mirror, stands.
    package let path: String
    /// What the audit calls it.
    let action: String
    /// The query's parameters that it knows, besides `timeout_ms`.
    let parameters: Set<String>
    let hasBody: Bool
    let bodyByteCountMax: Int
    /// It does something, although any web page can have a browser send it.
    let refusesCrossSite: Bool
    /// What a call does, once it was read, and with its answer once it was performed.
    let event: @Sendable (AdminCall, _ answer: [UInt8]?) -> AuditEvent
    let perform: @Sendable (AdminCall) async throws(AdminError) -> [UInt8]

    init(
        _ method: HTTPMethod, _ path: String, action: String, audit: Audit, parameters: Set<String> = [], hasBody: Bool = false,
        bodyByteCountMax: Int = 64 << 10, refusesCrossSite: Bool = false,
        event: @escaping @Sendable (AdminCall, _ answer: [UInt8]?) -> AuditEvent? = { _, _ in nil },
        perform: @escaping @Sendable (AdminCall) async throws(AdminError) -> [UInt8]
    ) {
        self.method = method
        self.path = path
        self.action = action
        self.parameters = parameters
        self.hasBody = hasBody
        self.bodyByteCountMax = bodyByteCountMax
        self.refusesCrossSite = refusesCrossSite
        self.event = { call, answer in
            var made = event(call, answer) ?? AuditEvent(action: action, isCommand: true)
            if audit != .ifCommand { made.isCommand = audit == .always }
            return made
        }
        self.perform = perform
    }

    /// Those of docs/admin-api.yaml that are for administrators.
    package static let all: [AdminRoute] = [
        .lag, .changes, .verify, .addNode, .removeNode, .replaceNode, .changeAddress, .transferLeadership, .snapshot,
        .createSnapshot, .restore, .restoreSnapshot, .rewindBucket, .access, .verifyByGet, .listBuckets, .bucketInfo,
        .listQuotas, .setQuota, .lifecycle, .pauseLifecycle, .resumeLifecycle, .confirmClock, .previewLifecycle,
        .encryptionStatus, .keyUsage, .rewrapKeys, .listLeases, .leaseInfo, .revokeLease, .listReleased, .discardReleased,
        .listStores, .checkStore, .scrubStore, .sweepStore, .confirmDeletion, .confirmBucket, .listClaims, .dropClaim,
        .adoptLineage, .bucketPlace, .placeBucket,
        .defaultPlace, .placeByDefault, .autopilot, .setPlan, .pauseAutopilot, .resumeAutopilot, .deletePlan, .createToken,
        .listTokens, .revokeToken, .listSites, .switchSite, .promote, .listLost, .listTenants, .setTenant, .drain, .undrain,
        .listWorkers, .diagnosis, .listMirrors, .compareMirror,
    ]

    /// These wait for changes or for other nodes to catch up, or go through much data. They are never reported as slow.
    private static let openEnded: [AdminRoute] = [
        .changes, .verify, .addNode, .removeNode, .replaceNode, .changeAddress, .join, .drain, .switchSite, .promote,
        .rewindBucket, .previewLifecycle, .keyUsage, .rewrapKeys, .discardReleased, .checkStore, .sweepStore, .diagnosis,
        .compareMirror,
    ]

    var isOpenEnded: Bool { Self.openEnded.contains { $0.action == action } }

    /// The text that stands in the place of `{id}`, empty where the path has none; nil: it is another path.
    func match(_ other: Substring) -> Substring? {
        let (ours, theirs) = (
            path.split(separator: "/", omittingEmptySubsequences: false),
            other.split(separator: "/", omittingEmptySubsequences: false)
        )
        guard ours.count == theirs.count else { return nil }
        var id: Substring = ""
        for (part, text) in zip(ours, theirs) {
            if part == "{id}" { id = text } else if part != text { return nil }
        }
        return id
    }
}

/// One call of an operation, after the caller was let in and its body has come.
struct AdminCall: Sendable {
    static let timeoutMillisecondsDefault: UInt64 = 60_000
    static let timeoutMillisecondsMax: UInt64 = 24 * 3_600_000

    /// Nil on a node that is no cluster's.
    let clusterIfAny: (any ClusterAdministration)?
    let snapshotsIfAny: (any SnapshotAdministration)?
    let accessIfAny: (any AccessAdministration)?
    let bucketsIfAny: (any BucketAdministration)?
    let nodeIfAny: AdministeredNode?
    let tenants: @Sendable () async -> TenantListDocument
    let report: @Sendable () async -> DiagnosisDocument.Report?
    let caller: AdminCaller?
    /// The text in the place of `{id}`.
    let pathID: Substring
    let query: [String: String]
    var body: [UInt8]

    /// - Throws: `NotInCluster`.
    var cluster: any ClusterAdministration {
        get throws(AdminError) {
            guard let clusterIfAny else { throw .notInCluster }
            return clusterIfAny
        }
    }

    var snapshots: any SnapshotAdministration {
        get throws(AdminError) {
            guard let snapshotsIfAny else {
                throw AdminError(.notFound, "NotFound", "This server does not support snapshot files.")
            }
            return snapshotsIfAny
        }
    }

    var access: any AccessAdministration {
        get throws(AdminError) {
            guard let accessIfAny else { throw AdminError(.notFound, "NotFound", "This server does not manage users.") }
            return accessIfAny
        }
    }

    var buckets: any BucketAdministration {
        get throws(AdminError) {
            guard let bucketsIfAny else { throw AdminError(.notFound, "NotFound", "This server does not manage buckets.") }
            return bucketsIfAny
        }
    }

    var node: AdministeredNode {
        get throws(AdminError) {
            guard let nodeIfAny else { throw AdminError(.notFound, "NotFound", "This server does not manage buckets.") }
            return nodeIfAny
        }
    }

    /// - Throws: `MalformedRequest`, if that is no node's id.
    func nodeID() throws(AdminError) -> UInt64 {
        guard let id = UInt64(pathID), (1...UInt64(Int64.max)).contains(id) else {
            throw .malformed("'\(pathID)' in the path is not a node id: it must be a positive integer.")
        }
        return id
    }

    func timeoutMilliseconds() throws(AdminError) -> UInt64 {
        guard let text = query["timeout_ms"] else { return Self.timeoutMillisecondsDefault }
        guard let value = UInt64(text), (1...Self.timeoutMillisecondsMax).contains(value) else {
            throw .malformed("timeout_ms is '\(text)'; it must be a number from 1 to \(Self.timeoutMillisecondsMax).")
        }
        return value
    }

    /// Without the parameter: false.
    func flag(_ name: String) throws(AdminError) -> Bool {
        switch query[name] {
        case nil, "false": return false
        case "true": return true
        case let text?: throw .malformed("\(name) is '\(text)'; it must be true or false.")
        }
    }

    /// Carries a command out. - Returns: the outcome, if it is not refused or in doubt.
    func outcome(of command: OperatorCommand) async throws(AdminError) -> CommandOutcome {
        try await cluster.perform(command, timeoutMilliseconds: try timeoutMilliseconds()).success()
    }

    func done(_ command: OperatorCommand) async throws(AdminError) -> [UInt8] {
        _ = try await outcome(of: command)
        return AdminJSON.encode(OutcomeDocument.done)
    }
}
