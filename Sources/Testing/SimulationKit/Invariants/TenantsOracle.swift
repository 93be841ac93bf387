import InMemoryStorage
import KeyValueStore
import MetadataState

/// Judges allowances and access scopes from the committed entries and their results.
struct TenantsOracle {
    /// The index of the last change of each account's access records; under `.all`, of those that concern everybody.
    private var accessChanges: [AccessScope: UInt64] = [:]
    /// A restore replaces the versions of access records with those of another history.
    var hasRestored = false

    /// Other contradictions are left to the invariants that explain them, and to the check at the end of the run.
    static func recount(_ snapshot: InMemorySnapshot, _ tally: InvariantTally) throws {
        let subjects = ["quota", "accounts' totals", "counts of leases", "access records"]
        let wrong = try StateChecker.check(snapshot).problems.first { problem in subjects.contains { problem.contains($0) } }
        try tally.ensure(.countersMatchRecount, wrong == nil, wrong ?? "")
    }

    mutating func applied(
        _ change: MetadataChange, _ result: Result<MetadataReply, EngineError>, at index: UInt64, _ tally: InvariantTally
    ) throws(InvariantViolation) -> CoordinationEvent? {
        var code: EngineError.Code?
        if case .failure(let error) = result { code = error.code }
        if case .changeAccess(let request) = change, code == nil {
            accessChanges[request.owner.map { AccessScope($0) } ?? AccessScope.all] = index
        }
        switch change {
        case .deleteObject, .deleteBucket, .revokeLease, .abortMultipartUpload, .acknowledgeReleased, .changeAccess:
            try tally.ensure(.tenantsStayApart, code != .quotaExceeded, "an allowance refuses the removal at \(index)")
        default: return code == .quotaExceeded ? .overAllowance : nil
        }
        guard !hasRestored, code == nil || code == .accessChanged, let bucket = change.bucket, let seen = bucket.access?.index
        else { return nil }
        let isOutdated = max(accessChanges[bucket.scope] ?? 0, accessChanges[.all] ?? 0) > seen
        try tally.ensure(
            .tenantsStayApart, isOutdated == (code != nil),
            "entry \(index) is \(isOutdated ? "accepted after" : "refused without") a change of its access records")
        if isOutdated { return .outdatedAccess }
        return accessChanges.values.contains { $0 > seen } ? .foreignAccessChange : nil
    }
}
