package import KeyValueStore

/// Every kind of record in the store, with its owner and what bounds it. `StateChecker` reports a key of no kind, and the switches
/// have no default, so a new kind cannot be stored until it has a bound.
package enum RecordKind: CaseIterable, Sendable {
    case bucket, version, manifest, inline, upload, part, body, change
    case clusterState, replication, cursor, quota, abandoned, claim
    case bucketSettings, bucketState, versionIndex, bodyState, released, releaseQueue, externalReference
    case partWork, request, accountCounter, lease, access, gaps, vanishedKey, sessionPage

    package enum Bound: Equatable, Sendable {
        /// It belongs to a bucket's owner, and counts against the metadata allowance by its `RecordWeight`.
        case allowance
        /// There are at most a few for each record of these kinds, and they have the same owner.
        case follows([RecordKind])
        /// It belongs to an account, and has a limit of its own.
        case account(limit: String)
        /// It belongs to the cluster.
        case cluster(limit: String)
    }

    package var bound: Bound {
        switch self {
        case .bucket, .bucketSettings, .version, .upload, .part, .released: .allowance
        case .bucketState: .follows([.bucket])
        case .manifest, .versionIndex, .gaps: .follows([.version])
        case .inline, .body, .bodyState, .partWork: .follows([.version, .part])
        case .releaseQueue: .follows([.released])
        case .externalReference: .follows([.version, .part, .released])
        case .accountCounter: .follows([.request, .lease, .bucket])
        case .request: .account(limit: "the allowance for request ids")
        case .lease: .account(limit: "the number of leases")
        case .access: .account(limit: "its share of the IAM store")
        case .vanishedKey: .account(limit: "a ring of fixed size for each bucket")
        case .change: .cluster(limit: "the retention of the change feed")
        case .sessionPage: .cluster(limit: "a ring of fixed size")
        case .clusterState: .cluster(limit: "one of each")
        case .replication: .cluster(limit: "the members and their writes in flight")
        case .cursor: .cluster(limit: "the number of cursors")
        case .quota, .claim: .cluster(limit: "only operators add them")
        case .abandoned: .cluster(limit: "one for each body that a fault left behind")
        }
    }

    package init?(_ key: [UInt8], in family: ColumnFamily) {
        switch family.index {
        case KeySchema.buckets.index: self = .bucket
        case KeySchema.objects.index: self = .version
        case KeySchema.manifests.index: self = key.starts(with: KeySchema.firstChange) ? .change : .manifest
        case KeySchema.inline.index: self = .inline
        case KeySchema.uploads.index: self = .upload
        case KeySchema.parts.index: self = .part
        case KeySchema.bodies.index: self = .body
        case KeySchema.system.index:
            let kind = Self.prefixes.first { key.starts(with: $0.prefix) }?.kind
            guard kind != nil || Self.singleKeys.contains(key) else { return nil }
            self = kind ?? .clusterState
        default: return nil
        }
    }

    private static let singleKeys: [[UInt8]] = [
        KeySchema.applied, KeySchema.format, KeySchema.nextBucketID, KeySchema.accessState, KeySchema.changeHistory,
        KeySchema.timeMark, KeySchema.lifecycleState, KeySchema.coordination, KeySchema.leaseClock, KeySchema.outside,
        KeySchema.metering, KeySchema.lastBackup, KeySchema.gapsStart, KeySchema.sessionHorizon,
    ]

    private static let prefixes: [(prefix: [UInt8], kind: RecordKind)] = [
        (KeySchema.accountQuotaPrefix, .quota),
        (KeySchema.bucketQuotaPrefix, .quota),
        (KeySchema.externalPrefix, .externalReference),
        (KeySchema.releasedPrefix, .released),
        (KeySchema.releaseQueuePrefix, .releaseQueue),
        (KeySchema.requestPrefix, .request),
        (KeySchema.sessionPagePrefix, .sessionPage),
        (KeySchema.requestUsePrefix, .accountCounter),
        (KeySchema.bucketCountPrefix, .accountCounter),
        (KeySchema.leasePrefix, .lease),
        (KeySchema.leaseCountPrefix, .accountCounter),
        (KeySchema.leasedPrefix, .versionIndex),
        (KeySchema.nullIndexPrefix, .versionIndex),
        (KeySchema.completedPrefix, .versionIndex),
        (KeySchema.gapsPrefix, .gaps),
        (KeySchema.vanishedPrefix, .vanishedKey),
        (KeySchema.bucketTagsPrefix, .bucketSettings),
        (KeySchema.bucketDocumentsPrefix, .bucketSettings),
        (KeySchema.countersPrefix, .bucketState),
        (KeySchema.lifecyclePrefix, .bucketState),
        (KeySchema.placementPrefix, .bucketState),
        (KeySchema.partListPrefix, .versionIndex),
        (KeySchema.partTaskPrefix, .partWork),
        (KeySchema.lostPrefix, .bodyState),
        (KeySchema.copyPrefix, .bodyState),
        (KeySchema.reservedCopyPrefix, .bodyState),
        (KeySchema.releasedCopyPrefix, .bodyState),
        (KeySchema.movePrefix, .bodyState),
        (KeySchema.claimPrefix, .claim),
        (KeySchema.abandonedPrefix, .abandoned),
        (KeySchema.accessPrefix, .access),
        (KeySchema.cursorPrefix, .cursor),
        (KeySchema.replicationPrefix, .replication),
    ]
}
