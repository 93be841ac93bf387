/// Something new in a record or a document, which members that run an older release could not read.
package enum StoredFeature: Sendable {
    /// Checksums by MD5, SHA-512 and the XXHash family, and the CRC64NVME that a part keeps for its object (`PutPart.crc64`).
    case moreChecksums
    /// Condition keys, actions and spellings in policies that cluster version 8 refuses, and sessions of federated users.
    case widerPolicies
    /// Lifecycle rules and their events, object lock, encryption and quotas.
    case controls
    /// Revisions, leases, the queue of released external bodies, and request ids.
    case coordination
    /// Versions of each account's access records, and bodies that outlive an outdated decision.
    case accessScopes
    /// Bodies in outside stores, placement, and lifecycle transitions.
    case outsideStores
    /// The stamps of outside stores, notes of their claims, and confirmations of large deletions.
    case storeEvidence
    /// Allowances for metadata, the limit on buckets, and the accounts of request records.
    case allowances
    /// Part lists, and work on parts that is left for later entries.
    case partLists
    /// Leases that name their user.
    case userLeases
    /// Changes of single limits of a quota, and conditional changes of a bucket's place.
    case amendments
    /// Former notification rules in the change feed, and cursors for single keys.
    case pendingEvents
    /// A leader answers a lease question without leases with the version of its access records.
    case accessQuestions
    /// The record of the last good backup.
    case lastBackup
    /// Checks for empty prefixes, new attributes in versioned buckets, and entity tags of 64 digits.
    case storeCalls
    /// The gaps that removed versions leave in the past.
    case pastGaps

    package var neededVersion: ClusterVersion {
        switch self {
        case .pastGaps: .safeDefaults
        case .moreChecksums: .moreChecksums
        case .widerPolicies: .widerPolicies
        case .controls: .controls
        case .coordination: .coordination
        case .accessScopes: .tenants
        case .outsideStores: .outsideStores
        case .storeEvidence: .lastGoodCopy
        case .allowances: .tenants
        case .partLists: .tenants
        case .userLeases: .tenants
        case .amendments: .tenants
        case .pendingEvents, .accessQuestions: .safeDefaults
        case .lastBackup: .lastBackup
        case .storeCalls: .storeCalls
        }
    }
}
