package import MetadataState

/// The outside stores that an engine may use.
package struct OutsideSettings: Sendable {
    package struct Store: Sendable {
        package var name: String
        package var client: any OutsideStore
        /// Objects of this class go here, wherever their bucket is placed.
        package var storageClass: String?
        /// A released copy is kept for at least this long.
        package var keepDays: Int

        package init(name: String, client: any OutsideStore, storageClass: String? = nil, keepDays: Int = 7) {
            (self.name, self.client, self.storageClass, self.keepDays) = (name, client, storageClass, keepDays)
        }
    }

    package var stores: [Store] = []
    /// Absolute. Nil turns the cache off.
    package var cachePath: String?
    package var cacheByteCount: UInt64 = 0
    package var day = LifecycleDay.real
    /// For the segments of all uploads. Each store gets an equal share, so that a slow one holds up no other.
    package var memoryByteCount = 256 << 20

    package init() {}
}
