import Engines
import MetadataState

/// A version or a delete marker in the bucket that is mirrored.
struct OwnVersion: Sendable {
    let id: ObjectVersionID
    /// Nil: a delete marker.
    let content: VersionContent?
    let modifiedMilliseconds: UInt64
    /// The same, unless a rename has kept its date.
    let writtenMilliseconds: UInt64
    let revision: UInt64
    let isEncrypted: Bool
    let hasTags: Bool
    /// With SSE-KMS, the ETag says nothing about the bytes.
    let hasOpaqueETag: Bool
    /// Why no target can get it.
    let obstacle: String?

    init(_ entry: VersionEntry, _ info: ObjectInfo?) {
        (id, modifiedMilliseconds, revision) = (entry.versionID, entry.object.lastModifiedMilliseconds, entry.revision)
        writtenMilliseconds = info.flatMap { $0.isExtracted ? nil : $0.ageStartMilliseconds } ?? modifiedMilliseconds
        content = entry.isDeleteMarker ? nil : VersionContent(etag: entry.object.etag, size: entry.object.size)
        let kind = info?.protection?.encryption?.kind
        (isEncrypted, hasTags) = (kind != nil, info?.attributes.tags.isEmpty == false)
        hasOpaqueETag = kind == .named || entry.object.etag.isLong
        obstacle =
            if kind == .customer {
                "it is encrypted with a customer-provided key (SSE-C)"
            } else if info?.isExternal == true {
                "its bytes are in a store that the client manages"
            } else { nil }
    }
}

/// Goes through the mirrored bucket key by key.
struct OwnListing {
    /// Of one key. Many keys are in work at once.
    static let versionCountMax = 5000

    private let engine: any CoordinatedEngine
    private var request: ListObjectVersions?
    private var pending: ArraySlice<(key: ObjectKey, version: OwnVersion)> = []

    init(_ engine: any CoordinatedEngine, bucket: String, prefix: [UInt8], after: [UInt8] = []) {
        self.engine = engine
        request = ListObjectVersions(
            bucket: BucketReference(name: bucket, requiredOwner: nil), prefix: prefix, keyMarker: after, maxKeys: 500,
            read: .eventual)
        request?.wantsInfos = true
    }

    /// The newest versions of one key, oldest first.
    static func history(of key: ObjectKey, in bucket: String, countMax: Int, _ engine: any CoordinatedEngine)
        async throws(EngineError) -> [OwnVersion]
    {
        var listing = OwnListing(engine, bucket: bucket, prefix: key.bytes)
        listing.request?.endBefore = key.bytes + [0]
        listing.request?.maxKeys = min(countMax, 500)
        var history: [OwnVersion] = []
        while history.count < countMax, try await listing.nextKey() != nil {
            history.append(listing.pending.removeFirst().version)
        }
        return history.reversed()
    }

    /// The key that `nextHistory` gives.
    mutating func nextKey() async throws(EngineError) -> ObjectKey? {
        while pending.isEmpty, let asked = request {
            let page = try await engine.listObjectVersions(asked)
            pending = zip(page.versions, page.infos).map { ($0.object.key, OwnVersion($0, $1)) }[...]
            if let next = page.next { request?.keyMarker = next.key } else { request = nil }
            request?.versionMarker = page.next?.versionID
        }
        return pending.first?.key
    }

    /// The newest versions of the next key, oldest first.
    mutating func nextHistory() async throws(EngineError) -> [OwnVersion] {
        let key = try await nextKey()
        var history: [OwnVersion] = []
        while let next = try await nextKey(), next == key {
            let version = pending.removeFirst().version
            if history.count <= Self.versionCountMax { history.append(version) }
        }
        return history.reversed()
    }
}
