import Engines
import MetadataState

/// The result of one step of ``MetadataEngine/checkStore(_:)``.
public struct StoreCheckStep: Sendable, Hashable {
    public enum Outcome: Sendable, Hashable {
        case passed
        /// The store can be used, but something needs attention or could not be checked.
        case warning
        /// The store must not be used.
        case failed
    }

    public var name: String
    public var outcome: Outcome
    /// What was found, for a person.
    public var detail: String

    init(_ finding: OutsideStoreCheck.Finding) {
        name = finding.name
        outcome = finding.outcome == .passed ? .passed : finding.outcome == .warning ? .warning : .failed
        detail = finding.detail
    }
}

/// What ``MetadataEngine/scrubStore(_:)`` found. A body is stored as segments of up to 8 MiB, and the counts are of segments.
public struct StoreScrubReport: Sendable, Hashable {
    public var missingCount: UInt64
    public var damagedCount: UInt64
    /// Segments that the metadata does not know.
    public var strayCount: UInt64
    /// A line of text for each, with the affected object or claim if it is known. There are at most 1,000 of each kind.
    public var findings: [String]
}

/// Keeps bodies in an outside store for a snapshot or an engine that needs them.
public struct StoreClaim: Sendable, Hashable {
    /// The name to pass to ``MetadataEngine/dropClaim(_:)``.
    public var name: String
    public var store: String
    /// Whose bodies are kept. An engine writes under a random lineage, and gets a new one when it is restored.
    public var lineage: String
}

extension MetadataEngine {
    /// Tests everything that the engine assumes of an outside store. It writes about 8 MiB there, and deletes them again.
    ///
    /// - Throws: ``MetadataError/Code/invalidArgument`` if the store is not configured. A store's faults are in the result.
    public func checkStore(_ name: String) async throws(MetadataError) -> [StoreCheckStep] {
        let check = try await administering { () async throws(AdministrationError) in try await administrator.check(store: name)
        }
        return check.findings.filter { $0.name != "marker" || $0.outcome == .failed }.map { StoreCheckStep($0) }
    }

    /// Compares an outside store's listing with the metadata, and reads a sample of its segments. It deletes nothing.
    public func scrubStore(_ name: String) async throws(MetadataError) -> StoreScrubReport {
        let report = try await administering { () async throws(AdministrationError) in
            try await administrator.scrub(store: name)
        }
        return StoreScrubReport(
            missingCount: report.missingCount, damagedCount: report.damagedCount, strayCount: report.strayCount,
            findings: report.findings.map { finding in
                "\(finding.kind.rawValue): \(finding.key)" + ((finding.object ?? finding.claim).map { " of \($0)" } ?? "")
            })
    }

    /// Lists the claims in all outside stores, including those of other engines that share a store.
    public func listClaims() async throws(MetadataError) -> [StoreClaim] {
        let claims = try await answering { () async throws(EngineError) in try await core.coordinator.collector.claims() }
        return claims.map { StoreClaim(name: $0.claim.name, store: $0.store, lineage: $0.claim.lineage.description) }
    }

    /// Takes over the bodies of an engine that is gone, such as the one whose snapshot this engine was restored from. Those that
    /// this engine does not use are deleted after ``OutsideStoreConfiguration/keepDays``.
    ///
    /// - Throws: ``MetadataError/Code/preconditionFailed`` while another engine or a snapshot has a claim on the lineage.
    public func adoptLineage(_ lineage: String) async throws(MetadataError) {
        try await administering { () async throws(AdministrationError) in try await administrator.adopt(lineage: lineage) }
    }

    /// Lets the next round of deletion remove more than half of an outside store's bodies, which the engine otherwise refuses.
    public func confirmDeletion(inStore name: String) async throws(MetadataError) {
        try await administering { () async throws(AdministrationError) in try await administrator.confirmDeletion(store: name) }
    }

    /// Goes on with an outdated copy of an outside store's bucket, after the original was lost. Scrub it to learn what it lacks.
    public func confirmBucket(ofStore name: String) async throws(MetadataError) {
        try await administering { () async throws(AdministrationError) in try await administrator.confirmBucket(store: name) }
    }
}
