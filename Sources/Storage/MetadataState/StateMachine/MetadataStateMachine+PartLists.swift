import KeyValueStore

/// Part lists, which make the cost of renaming or deleting a version independent of its parts.
extension MetadataStateMachine {
    /// Whether the entry in progress handles so many more parts itself. If so, they count against its allowance.
    mutating func takeParts(_ count: Int) -> Bool {
        guard rules.boundsWork else { return true }
        guard count <= partAllowance else { return false }
        partAllowance -= count
        return true
    }

    // MARK: Reading

    func storedManifest(
        at key: [UInt8], _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> Stored<StoredManifest> {
        guard let stored = try writer.read(key, in: KeySchema.manifests, StoredManifest.decode) else {
            throw .damaged("ManifestRecord", "a multipart object has none")
        }
        return stored
    }

    func loadManifest(at key: [UInt8], _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop)
        -> ManifestRecord
    {
        switch try storedManifest(at: key, writer).record {
        case .whole(let manifest): return manifest
        case .link(let link): return ManifestRecord(upload: link.upload, parts: try loadList(link.list, writer).record.parts)
        }
    }

    func loadList(_ id: UploadID, _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop)
        -> Stored<ManifestRecord>
    {
        guard let stored = try writer.read(KeySchema.manifest(ofList: id), in: KeySchema.manifests, ManifestRecord.decode)
        else { throw .damaged("PartList", "its manifest is missing") }
        return stored
    }

    /// Nil unless the parts are external.
    func loadDescriptions(ofList id: UploadID, _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop)
        -> Stored<[UInt8]>?
    {
        try writer.read(KeySchema.descriptions(ofList: id), in: KeySchema.manifests) { $0.copy(0..<$0.byteCount) }
    }

    // MARK: Linking

    /// For a change that would have to go through a version's parts, and can no longer be refused.
    /// - Returns: the version's link, which is made now if the parts are too many. Nil: the change handles them itself.
    mutating func linkIfCostly(
        _ version: StoredVersion, in bucket: BucketView, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> ManifestLink? {
        guard version.head.flags.contains(.hasManifest) else { return nil }
        let stored = try storedManifest(at: version.key, writer)
        switch stored.record {
        case .link(let link): return link
        case .whole(let manifest):
            guard rules.boundsWork else { return nil }
            if manifest.parts.count <= PartLimits.unlistedCountMax, takeParts(manifest.parts.count) { return nil }
            var descriptions: [UInt8]?
            if version.head.flags.contains(.isExternal) {
                // Until the census has reached the version, it has no references that a list could take over.
                guard coordination?.hasCounted(version.key) == true else { return nil }
                descriptions = try writer.readInline(version.key)
                guard descriptions != nil else { throw .damaged("VersionRecord", "its bytes are missing") }
                writer.deleteInline(version.key)
            }
            releasedByteCount &+= 64 * manifest.parts.count + (descriptions?.count ?? 0)
            let link = makeList(manifest, descriptions: descriptions, in: bucket, &writer)
            writer.put(link.encode(), for: version.key, in: KeySchema.manifests, replacing: stored.contribution)
            return link
        }
    }

    /// The list takes over the references to the bodies as they are, and counts one version.
    func makeList(
        _ manifest: ManifestRecord, descriptions: [UInt8]?, in bucket: BucketView,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) -> ManifestLink {
        let id = manifest.upload
        let list = PartList(versionCount: 1, partCount: UInt16(manifest.parts.count), account: bucket.owner)
        writer.put(list.encode(), for: KeySchema.partList(id), in: KeySchema.system, replacing: nil)
        writer.put(manifest.encode(), for: KeySchema.manifest(ofList: id), in: KeySchema.manifests, replacing: nil)
        if let descriptions {
            writer.put(descriptions, for: KeySchema.descriptions(ofList: id), in: KeySchema.manifests, replacing: nil)
        }
        return ManifestLink(upload: id, list: id)
    }

    /// - Returns: the list as it is now.
    @discardableResult
    func countVersions(
        _ difference: Int, ofList id: UploadID, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> PartList {
        let key = KeySchema.partList(id)
        guard var list = try writer.read(key, in: KeySchema.system, PartList.decode), list.record.versionCount > 0 else {
            throw .damaged("PartList", "a version links to a list that is gone")
        }
        list.record.versionCount &+= UInt64(truncatingIfNeeded: difference)
        writer.put(list.record.encode(), for: key, in: KeySchema.system, replacing: list.contribution)
        return list.record
    }

    /// Gives up the content of a version that has a link.
    mutating func unlink(
        _ version: StoredVersion, _ link: ManifestLink, in bucket: BucketView, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        if version.head.flags.intersection([.hasInline, .isExternal]) == .hasInline { writer.deleteInline(version.key) }
        writer.delete(version.key, in: KeySchema.manifests, holding: link.encode())
        writer.delete(
            KeySchema.completed(link.upload), in: KeySchema.system, holding: CompletedRecord(versionKey: version.key).encode())
        let list = try countVersions(-1, ofList: link.list, &writer)
        guard list.versionCount == 0 else { return }
        let task = PartTask(PartTask.ID(.releaseList, link.list), key: version.key, in: bucket)
        try start(task, partCount: Int(list.partCount), context, &writer, &effects)
    }
}
