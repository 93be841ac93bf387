import MetadataState
package import Migration
import S3Requests

/// How the versions of a key look in another maker's store. All histories are oldest first.
package enum ForeignHistory {
    /// What of a history the store can keep. MinIO and Ceph make no delete marker where there is nothing to hide, and MinIO has
    /// neither versions nor delete markers of a key that ends in a slash.
    package static func keepable(_ history: [SourceVersion], by maker: StoreMaker) -> [SourceVersion] {
        var kept: [SourceVersion] = []
        for version in maker == .minIO && history.first?.key.isFolder == true ? history.suffix(1) : history[...]
        where !version.isDeleteMarker || kept.last?.isDeleteMarker == false {
            kept.append(version)
        }
        return kept
    }

    /// Copies are written in quick succession, and a store may list those of one time in any order. This puts them in the order
    /// of their originals. The current version stays where it is.
    package static func arranged(_ present: [SourceVersion], like history: [SourceVersion]) -> [SourceVersion] {
        var present = present
        for (place, theirs) in zip(present.indices.dropLast(), history) {
            let equals = present[place...].dropLast().prefix { $0.modifiedMilliseconds == present[place].modifiedMilliseconds }
            func isAlike(_ ours: SourceVersion) -> Bool {
                ours.isDeleteMarker == theirs.isDeleteMarker && ours.size == theirs.size
            }
            if isAlike(present[place]), theirs.isDeleteMarker || present[place].etag == theirs.etag { continue }
            let found = equals.firstIndex { isAlike($0) && $0.etag == theirs.etag } ?? equals.firstIndex(where: isAlike)
            if let found { present.insert(present.remove(at: found), at: place) }
        }
        return present
    }
}

/// MinIO accepts some keys, and then renames or hides them or drops their versions. This finds them before they are copied.
package struct MinIOKeys {
    /// The earlier keys with which the last one begins.
    private var above: [ObjectKey] = []

    package init() {}

    /// Call it for every key that MinIO has or is to get, in order.
    /// - Returns: why MinIO cannot keep this one.
    package mutating func objection(to history: [SourceVersion]) -> String? {
        guard let key = history.first?.key else { return nil }
        above.removeAll { $0 == key || !key.bytes.starts(with: $0.bytes) }
        if let parent = above.first(where: { key.bytes[$0.bytes.count] == UInt8(ascii: "/") && !$0.isFolder }) {
            return "MinIO would hide it from listings, because '\(parent)' is an object too: rename one of the two"
        }
        above.append(key)
        if key.bytes.first == UInt8(ascii: "/") || key.isMinIOFolderName {
            return "MinIO would store it under another key: rename it"
        }
        guard key.isFolder, history.dropLast().contains(where: { $0.size > 0 }) else { return nil }
        return "MinIO keeps no older versions of a key that ends in a slash: rename it, or delete them"
    }
}

extension ObjectKey {
    fileprivate var isFolder: Bool { bytes.last == UInt8(ascii: "/") }
}
