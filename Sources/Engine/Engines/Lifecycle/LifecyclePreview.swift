import KeyValueStore
import Maintenance
package import MetadataState

/// One page of what lifecycle rules would do at a given time. It runs the scan of a real pass, and applies nothing.
///
/// A page ends between two keys, because a version's fate depends on the newer versions of its key.
package struct LifecyclePreview: Sendable {
    package enum Action: Sendable { case delete, addDeleteMarker, deleteVersion, removeDeleteMarker, abortUpload, transition }

    package struct Item: Sendable {
        package let action: Action
        package let subject: ExpireObjects.Item
        package let versionID: ObjectVersionID?
        package let size: UInt64
        package let ruleID: String
    }

    /// The scan reads every part of an upload, so about this many parts in one step end the page early.
    private static let stepCostMax = 100_000

    /// The first findings. The totals count all of the page's.
    package private(set) var items: [Item] = []
    package private(set) var totals = LifecycleTotals()
    package private(set) var transitionCount: UInt64 = 0
    /// Where the next page begins, or nil after the last one.
    package private(set) var next: LifecyclePlace?
    private var scan: LifecycleScan
    private let versioning: BucketVersioning
    private let time: UInt64
    private let itemCountMax: UInt64
    private var scanCountMax: UInt64

    package init(
        _ name: String, _ bucket: BucketRecord, _ rules: LifecycleConfiguration, from place: LifecyclePlace, day: LifecycleDay,
        atMilliseconds time: UInt64, itemCountMax: UInt64, scanCountMax: UInt64
    ) {
        scan = LifecycleScan(name, bucket, rules, from: place, day: day)
        (versioning, self.time, self.itemCountMax, self.scanCountMax) = (bucket.versioning, time, itemCountMax, scanCountMax)
    }

    package var scannedCount: UInt64 { scan.scannedCount }
    package var lockedCount: UInt64 { scan.lockedCount }
    package var isComplete: Bool { scan.isDone || next != nil }

    mutating func advance(by recordCount: UInt64, stores: [String: String], _ reader: Administrator.Reader)
        throws(MetadataReadError)
    {
        scan.stores = stores
        let end = scan.scannedCount + recordCount
        while !isComplete, scan.scannedCount < end {
            let (isFull, before) = (scan.scannedCount >= scanCountMax, scan.place)
            // A step of no records finds the next key, which may have changed since the last turn.
            let counts = isFull ? [0, 1] : [Int(min(end, scanCountMax) - scan.scannedCount)]
            for count in counts where !isComplete {
                let expected = scan.scannedCount + UInt64(count)
                for finding in try scan.step(reader, passed: time, recordCountMax: count, costMax: Self.stepCostMax) {
                    add(finding)
                }
                if scan.scannedCount < expected { scanCountMax = scan.scannedCount }
                if isFull, !scan.isDone, scan.place != before { next = scan.place }
            }
        }
    }

    private mutating func add(_ finding: LifecycleScan.Finding) {
        let action: Action
        let size = finding.size
        switch finding.item.kind {
        case .current:
            // While versioning is suspended, the delete marker replaces a null version.
            action = versioning != .enabled && finding.versionID == .null ? .delete : .addDeleteMarker
            totals.objectCount += 1
        case .noncurrent:
            action = .deleteVersion
            totals.noncurrentCount += 1
        case .deleteMarker:
            action = .removeDeleteMarker
            totals.markerCount += 1
        case .upload:
            action = .abortUpload
            totals.uploadCount += 1
        case .transition:
            action = .transition
            transitionCount += 1
        }
        if action != .addDeleteMarker, action != .transition { totals.byteCount &+= size }
        guard items.count < itemCountMax else { return }
        let version = versioning == .unversioned ? nil : finding.versionID
        items.append(Item(action: action, subject: finding.item, versionID: version, size: size, ruleID: finding.ruleID))
    }
}
