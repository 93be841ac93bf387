/// What the state machine enforces in a bucket. It is part of the bucket's record, so other buckets pay for no extra read.
package struct BucketControls: FieldRecord {
    /// Begins the names of the buckets in which read-through keeps its notes. They do not count against their owner's quota.
    package static let notesPrefix = "rustfs-read-through-"

    /// Object lock is enabled, which cannot be undone.
    package var hasLock: Bool
    package var defaultRetention: DefaultRetention?
    /// It has lifecycle rules, and so a `LifecycleProgress`.
    package var hasLifecycle: Bool
    package var hasQuota: Bool
    /// Its owner has a quota.
    package var hasAccountQuota: Bool

    package init(
        hasLock: Bool = false, defaultRetention: DefaultRetention? = nil, hasLifecycle: Bool = false, hasQuota: Bool = false,
        hasAccountQuota: Bool = false
    ) {
        self.hasLock = hasLock
        self.defaultRetention = defaultRetention
        self.hasLifecycle = hasLifecycle
        self.hasQuota = hasQuota
        self.hasAccountQuota = hasAccountQuota
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendFlag(hasLock)
        bytes.appendOptional(defaultRetention)
        bytes.appendFlag(hasLifecycle)
        bytes.appendFlag(hasQuota)
        bytes.appendFlag(hasAccountQuota)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        hasLock = try reader.readFlag(bytes)
        defaultRetention = try reader.readOptional(bytes)
        hasLifecycle = try reader.readFlag(bytes)
        hasQuota = try reader.readFlag(bytes)
        hasAccountQuota = try reader.readFlag(bytes)
    }

    package var isEmpty: Bool { !hasDeadlines && !isUnderQuota }
    package var isUnderQuota: Bool { hasQuota || hasAccountQuota }
    /// The dates of its versions decide when they may be deleted.
    package var hasDeadlines: Bool { hasLock || hasLifecycle }
}
