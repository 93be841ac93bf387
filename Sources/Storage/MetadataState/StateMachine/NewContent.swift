import BodyIdentity
import KeyValueStore
import NIOCore

/// The bytes of a version to be written, besides what its record says.
///
/// Something unreadable never replaces something readable. A body that comes with its operation is durable, but one that the state
/// already has may have been lost. So `adopt` is the only way to make content of such bodies, and `place` takes nothing else.
struct NewContent {
    /// `place` decides where they go. Nil: there are none.
    var inlineBytes: VersionBody?
    fileprivate(set) var manifest: ManifestRecord?
    /// Is stored instead of the manifest. Its list already counts the new version.
    fileprivate(set) var link: ManifestLink?
    /// Another version needs its stored bodies, too, at least for now.
    fileprivate(set) var sharesBodies = false
    /// Their references count the new version already.
    fileprivate(set) var isCounted = false

    init(inlineBytes: VersionBody? = nil) { self.inlineBytes = inlineBytes }
}

extension MetadataStateMachine {
    enum BodySource { case upload, version }

    /// Content made of a single body or of parts that the state already has. Refuses if any of them is lost.
    func adopt(
        _ single: BodyID?, _ manifest: ManifestRecord?, from source: BodySource,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> NewContent {
        if rules.protectsReadableVersions || source == .upload {
            if try isLost(single, writer) { throw .refused(.lostBody) }
            let parts: [ManifestRecord.Part] = lostMarksStart == nil ? [] : manifest?.parts ?? []
            for part in parts where try isLost(part.record.storedBodyID, writer) {
                guard source == .upload else { throw .refused(.lostBody) }
                throw .refused(.invalidPart, "part \(part.number) was lost in a promotion; upload it again")
            }
        }
        var content = NewContent()
        (content.manifest, content.sharesBodies) = (manifest, source == .version)
        return content
    }

    /// The content of a version, for another one. Nothing may be refused afterwards.
    mutating func adopt(
        contentOf version: StoredVersion, _ record: borrowing VersionRecord, in bucket: BucketView, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> NewContent {
        let flags = version.head.flags
        var content = try adopt(version.bodyID, try manifestToCheck(of: version, writer), from: .version, writer)
        // The upload became the other version, which may stay.
        let upload = UploadID(position: context.position)
        if let link = try linkIfCostly(version, in: bucket, &writer) {
            try countVersions(1, ofList: link.list, &writer)
            content.link = ManifestLink(upload: upload, list: link.list)
            if flags.contains(.isExternal) { return content }
        } else if flags.contains(.hasManifest) {
            content.manifest = ManifestRecord(upload: upload, parts: try loadManifest(at: version.key, writer).parts)
        }
        content.inlineBytes = try inlineBytes(of: version, record, writer)
        return content
    }

    /// The same for a copy, which gets a manifest or a list of its own, so that it can move alone. Its bodies are counted at once,
    /// because `place` may release the source before it writes the copy.
    mutating func adopt(
        copyOf version: StoredVersion, _ record: borrowing VersionRecord, into bucket: BucketView, store: String?,
        _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> NewContent {
        var manifest: ManifestRecord? =
            version.head.flags.contains(.hasManifest) ? try loadManifest(at: version.key, writer) : nil
        manifest?.upload = UploadID(position: context.position)
        var content = try adopt(version.bodyID, manifest, from: .version, writer)
        let parts: [ManifestRecord.Part] = manifest?.parts ?? []
        var ids: [BodyID] = parts.compactMap { $0.record.storedBodyID }
        if let id = version.bodyID { ids.append(id) }
        try requireInPlace(ids, for: bucket, store: store, writer)
        for id in ids { try share(id, asCopy: true, &writer) }
        content.isCounted = true
        content.inlineBytes = try inlineBytes(of: version, record, writer)
        if parts.count > PartLimits.unlistedCountMax { moveToList(&content, descriptions: nil, in: bucket, &writer) }
        return content
    }

    private func inlineBytes(
        of version: StoredVersion, _ record: borrowing VersionRecord, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> VersionBody? {
        if let bytes = record.embedded { return .inline(bytes) }
        guard version.head.flags.contains(.hasInline) else { return nil }
        guard let bytes = try writer.readInline(version.key) else { throw .damaged("VersionRecord", "its bytes are missing") }
        return .inline(ByteBuffer(bytes: bytes))
    }

    /// Puts the parts of a completed upload into a new list.
    func moveToList(
        _ content: inout NewContent, descriptions: ByteBuffer?, in bucket: BucketView,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) {
        guard let manifest = content.manifest else { preconditionFailure("a completed upload has a manifest") }
        content.link = makeList(manifest, descriptions: descriptions.map { Array(buffer: $0) }, in: bucket, &writer)
        if descriptions != nil { content.inlineBytes = nil }
    }

    /// Whether older versions may be deleted because this one has replaced them.
    func canSupersede(
        _ version: StoredVersion, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> Bool {
        guard rules.protectsReadableVersions else { return true }
        if version.head.isDeleteMarker { return version.head.etag != Self.tagOfLoss }
        let parts = try manifestToCheck(of: version, writer)?.parts ?? []
        for part in parts where try isLost(part.record.storedBodyID, writer) { return false }
        return try !isLost(version.bodyID, writer)
    }

    /// Nil if none of the version's parts can be lost.
    private func manifestToCheck(
        of version: StoredVersion, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> ManifestRecord? {
        guard version.head.flags.hasStoredParts, lostMarksStart != nil else { return nil }
        return try loadManifest(at: version.key, writer)
    }

    /// Moves `lostMarksStart` to the first mark, so that the tombstones of recovered bodies are passed only once. It runs before an
    /// operation, where no rollback can bring a mark back.
    @inline(never)
    mutating func findLostMarks(for payload: MetadataOperation.Payload, in transaction: some KeyValueTransaction)
        throws(MetadataStoreFailure)
    {
        guard let start = lostMarksStart else { return }
        switch payload {
        case .change(let change): guard change.checksForLostParts else { return }
        case .batchOps(let changes), .transaction(let changes):
            guard changes.contains(where: \.checksForLostParts) else { return }
        }
        do throws(KeyValueStoreError) {
            var marks = try transaction.makeCursor(
                in: KeySchema.system, from: start, to: KeySchema.past(KeySchema.lostPrefix), tier: .all)
            try marks.seekToFirst()
            lostMarksStart = marks.isValid ? marks.copiedKey : nil
        } catch { throw .store(error) }
    }

    private func isLost(_ id: BodyID?, _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) -> Bool {
        guard let id else { return false }
        return try writer.contains(KeySchema.lost(id), in: KeySchema.system)
    }
}

extension MetadataChange {
    fileprivate var checksForLostParts: Bool {
        switch self {
        case .renameObject, .setAttributes, .shareObject, .completeMultipartUpload, .expireObjects: true
        default: false
        }
    }
}
