import Authorization
import Crypto
package import MetadataState

/// What an extraction does with a key.
package enum ExtractionOutcome: String, Sendable, CaseIterable, Encodable {
    case bringBack = "bring_back"
    case replace
    /// The target has the same already.
    case present
    /// The target has something else, which stays.
    case kept
    case failed
}

/// A version in a backup, as far as a plan needs it.
package struct PlannedVersion: Equatable, Sendable {
    /// The fingerprint of every delete marker.
    package static let marker: UInt64 = 0

    package let id: ObjectVersionID
    package let size: UInt64
    package let fingerprint: UInt64
    let modifiedMilliseconds: UInt64

    package init(id: ObjectVersionID, size: UInt64, fingerprint: UInt64, modifiedMilliseconds: UInt64 = 0) {
        (self.id, self.size, self.fingerprint, self.modifiedMilliseconds) = (id, size, fingerprint, modifiedMilliseconds)
    }

    var isMarker: Bool { fingerprint == Self.marker }

    /// The same for a version and its copy. It covers the ETag, the size, the metadata and the tags.
    static func fingerprint(of info: ObjectInfo?) -> UInt64 {
        guard let info else { return marker }
        var attributes = info.attributes
        (attributes.accessControlList, attributes.storageClass) = ("", nil)
        let record = VersionRecord(
            flags: [], modifiedMilliseconds: 0, size: info.size, etag: info.etag, checksum: nil,
            owner: Owner(canonicalID: "", displayName: ""), attributes: attributes, bodyHash: 0, bodyID: nil)
        return SHA256.hash(data: record.encode()).prefix(8).reduce(0) { $0 << 8 | UInt64($1) } | 1
    }
}

/// What the target bucket has under a key.
package struct TargetKey: Codable, Sendable {
    /// Of the versions of one key that an extraction compares. Both sides hold them in memory.
    static let versionCountMax = 100_000

    /// Oldest first. Without all versions, only that of the newest.
    package var fingerprints: [UInt64] = []
    /// Of the newest version.
    package var newestId: String?
    package var newestMilliseconds: UInt64?
    /// Of the current object, or 0 if there is none.
    package var revision: UInt64 = 0
    /// Versioning is suspended, so a write would destroy a noncurrent null version.
    package var hasHiddenNull = false

    package init() {}
}

/// Decides which versions of one key are written to a bucket. It keeps no record: a second run finds the first one's copies.
package struct KeyPlan: Equatable, Sendable {
    package let outcome: ExtractionOutcome
    /// In the order of writing. A delete marker only ever follows a version from the backup.
    package let versions: [PlannedVersion]
    /// The current object is an older version from an interrupted run.
    package private(set) var isInterrupted = false

    /// - Parameter history: the chosen versions in the backup, oldest first.
    package init(_ history: [PlannedVersion], over target: TargetKey, overwrites: Bool) {
        // A delete marker that hides nothing is left out.
        let saved = history.indices.filter { !history[$0].isMarker || $0 > 0 && !history[$0 - 1].isMarker }.map { history[$0] }
        let current = target.fingerprints.last.flatMap { $0 == PlannedVersion.marker ? nil : $0 }
        // A client may have written the same content again. Only the original's time proves a copy.
        if let doneCount = Self.interruption(of: saved, at: target),
            saved[doneCount - 1].modifiedMilliseconds == target.newestMilliseconds
        {
            (outcome, versions, isInterrupted) = (.bringBack, Array(saved[doneCount...]), true)
            return
        }
        var needed = Self.missing(of: saved, in: target.fingerprints)
        if let newest = saved.last, needed.last != newest, needed.last?.fingerprint ?? current ?? 0 != newest.fingerprint {
            needed.append(newest)
        }
        if needed.isEmpty {
            (outcome, versions) = (.present, [])
        } else if current == nil, !target.hasHiddenNull {
            (outcome, versions) = (.bringBack, needed)
        } else if overwrites, saved.last?.isMarker == false {
            (outcome, versions) = (.replace, needed)
        } else {
            (outcome, versions) = (.kept, [])
        }
    }

    /// How many versions an earlier run may have copied, if the target ends with the likes of the oldest ones and lacks later ones.
    private static func interruption(of saved: [PlannedVersion], at target: TargetKey) -> Int? {
        var unseen = saved[...]
        for fingerprint in target.fingerprints where fingerprint == unseen.first?.fingerprint { unseen.removeFirst() }
        guard !unseen.isEmpty else { return nil }
        return (1..<saved.count).last { count in
            // A version with the same id is the original, which somebody has made current again.
            saved[count - 1].fingerprint == target.fingerprints.last && !saved[count - 1].isMarker
                && saved[count - 1].id.text != target.newestId
                && saved[..<count].lazy.map(\.fingerprint).elementsEqual(target.fingerprints.suffix(count))
        }
    }

    private static func missing(of saved: [PlannedVersion], in fingerprints: [UInt64]) -> [PlannedVersion] {
        var counts = Dictionary(fingerprints.map { ($0, 1) }, uniquingKeysWith: +)
        var isMissing = false
        return saved.filter { version in
            if version.isMarker { return isMissing }
            counts[version.fingerprint, default: 0] -= 1
            isMissing = counts[version.fingerprint, default: 0] < 0
            return isMissing
        }
    }
}
