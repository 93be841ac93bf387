/// The rules by which a cluster applies its log. An entry of the log raises it once every member knows the new ones.
package struct ClusterVersion: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var rawValue: UInt32

    package init(_ rawValue: UInt32) { self.rawValue = rawValue }

    package static let first = ClusterVersion(1)
    /// The state can be replaced through the log (`RestoreStep`), and messages of bodies ask who holds what.
    package static let restores = ClusterVersion(2)
    /// A body that too few members hold is not deleted when the operation that names it is refused: it is offered again.
    package static let offersAgain = ClusterVersion(2)
    /// Buckets have documents (`SetBucketDocument`).
    package static let bucketDocuments = ClusterVersion(3)
    /// There are access records (`ChangeAccess`).
    package static let accessRecords = ClusterVersion(4)
    /// Objects have access control lists, and buckets can be created with documents.
    package static let accessControlLists = ClusterVersion(5)
    /// Changes are kept for the change feed, there are transactions, and buckets know since when they have versions.
    package static let changeFeed = ClusterVersion(6)
    /// Objects can be renamed (`RenameObject`), and versions share bodies.
    package static let renaming = ClusterVersion(7)
    /// Members tell each other how much space their disks have left.
    package static let freeSpace = ClusterVersion(8)
    /// Members tell each other what is wrong with them, and what their clocks say.
    package static let healthReports = ClusterVersion(9)
    /// The clocks of a majority bound the time of every operation.
    package static let boundedTime = ClusterVersion(9)
    /// Members compute their digests anew from their records when the leader asks, and a damaged one is sent a snapshot.
    package static let deepVerification = ClusterVersion(9)
    /// See `StoredFeature`.
    package static let moreChecksums = ClusterVersion(9)
    package static let widerPolicies = ClusterVersion(9)
    /// A change of a bucket's tags may name the tags that it replaces.
    package static let swapsBucketTags = ClusterVersion(9)
    /// Lifecycle rules, object lock, encryption and quotas.
    package static let controls = ClusterVersion(10)
    /// Revisions, leases, the queue of released external bodies, and request ids.
    package static let coordination = ClusterVersion(11)
    /// Large bodies can be in outside stores, and lifecycle rules have transitions.
    package static let outsideStores = ClusterVersion(12)
    /// Members have sites and roles, nodes join by token, and there is an autopilot.
    package static let sites = ClusterVersion(13)
    /// Nothing unreadable replaces something readable, and a version keeps the time of its write beside one that a client supplied.
    package static let lastGoodCopy = ClusterVersion(14)
    /// Members tell each other what they lack to take over.
    package static let takeover = ClusterVersion(14)
    /// Each entry has a bounded cost, and all replicated state has an owner and a bound.
    package static let tenants = ClusterVersion(14)
    /// Promotions and reinstatements have an order, from which revisions and version ids derive.
    package static let epochs = ClusterVersion(14)
    /// The state records the last good backup (`NoteBackup`).
    package static let lastBackup = ClusterVersion(14)
    /// Checks for empty prefixes, new attributes in versioned buckets, and entity tags of 64 digits.
    package static let storeCalls = ClusterVersion(14)
    /// That of release 1.0.0. A node replays the entries of older versions, but serves only from this one on.
    package static let oldestServed = ClusterVersion(14)
    /// The rules of release 1.1.0 that replace unsafe defaults.
    package static let safeDefaults = ClusterVersion(15)
    /// What this build knows.
    package static let newest = ClusterVersion(15)

    package static func < (first: ClusterVersion, second: ClusterVersion) -> Bool { first.rawValue < second.rawValue }

    package var description: String { "\(rawValue)" }
}
