import BodyIdentity
import KeyValueStore

extension MetadataReader {
    /// The manifest of a version, wherever it is stored.
    package func manifest(at versionKey: [UInt8]) throws(MetadataReadError) -> ManifestRecord? {
        switch try record(versionKey, in: KeySchema.manifests, StoredManifest.decode) {
        case nil: return nil
        case .whole(let manifest)?: return manifest
        case .link(let link)?:
            guard let listed = try record(KeySchema.manifest(ofList: link.list), in: KeySchema.manifests, ManifestRecord.decode)
            else { throw .failed(.corruption, "a multipart object's part list is missing") }
            return ManifestRecord(upload: link.upload, parts: listed.parts)
        }
    }

    /// The descriptions of a version's external parts, if they are in a list.
    func listedDescriptions(at versionKey: [UInt8]) throws(MetadataReadError) -> [UInt8]? {
        guard let list = try record(versionKey, in: KeySchema.manifests, StoredManifest.decode)?.list else { return nil }
        return try record(KeySchema.descriptions(ofList: list), in: KeySchema.manifests) { $0.copy(0..<$0.byteCount) }
    }

    func hasPartLists() throws(MetadataReadError) -> Bool {
        try cursor(in: KeySchema.system, from: KeySchema.partListPrefix, to: KeySchema.past(KeySchema.partListPrefix)).isValid
    }

    /// What needs a body now. The reference of a body in a list still names what needed it before.
    /// - Returns: `.versions` if that cannot be told without a search.
    func owner(of id: BodyID) throws(MetadataReadError) -> BodyReference.Owner? {
        let named = try bodyReference(id)?.owner
        switch named {
        case .part(let key)?:
            guard let upload = unsafe KeySchema.part(in: key.span.bytes)?.upload,
                let list = try record(KeySchema.partList(upload), in: KeySchema.system, PartList.decode), list.versionCount > 0
            else { return named }
            let completed = try record(KeySchema.completed(upload), in: KeySchema.system, CompletedRecord.decode)
            guard let completed, list.versionCount == 1 else { return .versions(count: list.versionCount) }
            return .version(key: completed.versionKey)
        case .version(let key)?:
            if try record(key, in: KeySchema.objects, VersionRecord.decode)?.bodyID == id { return named }
            guard try hasPartLists() else { return named }
            if let list = try record(key, in: KeySchema.manifests, StoredManifest.decode)?.list,
                let count = try record(KeySchema.partList(list), in: KeySchema.system, PartList.decode)?.versionCount, count > 1
            {
                return .versions(count: count)
            }
            let parts = try manifest(at: key)?.parts ?? []
            return parts.contains { $0.record.storedBodyID == id } ? named : .versions(count: 1)
        case .versions?, nil: return named
        }
    }

    // MARK: Background work

    /// The tasks for the next `TidyParts`. Empty: there are none at all.
    /// - Parameter last: the first task of the previous step. Tasks take turns, so a long one does not hold up the others.
    package func partTasks(
        after last: PartTask.ID? = nil, countMax: Int = TidyParts.taskCountMax
    ) throws(MetadataReadError) -> [PartTask.ID] {
        let start: [UInt8] = last.map { KeySchema.partTask($0) + [0] } ?? KeySchema.partTaskPrefix
        var tasks = try cursor(in: KeySchema.system, from: start, to: KeySchema.past(KeySchema.partTaskPrefix))
        if !tasks.isValid, last != nil { return try partTasks(countMax: countMax) }
        var found: [PartTask.ID] = []
        while tasks.isValid, found.count < countMax {
            found.append(try tasks.decodeValue(PartTask.decode).id)
            try tasks.step()
        }
        return found
    }

    /// Looks at up to 1,000 manifests for a long one that is not in a list.
    /// - Parameter start: `KeySchema.firstManifest`, or the `next` of the previous call, which is nil at the end.
    package func unlistedManifest(from start: [UInt8]) throws(MetadataReadError) -> (request: TidyParts?, next: [UInt8]?) {
        var all = try cursor(in: KeySchema.manifests, from: start, to: KeySchema.firstChange)
        for _ in 0..<Self.pageCountMax where all.isValid {
            if case .whole(let manifest) = try all.decodeValue(StoredManifest.decode),
                manifest.parts.count > PartLimits.entryCountMax
            {
                let key = all.copiedKey
                guard let id = unsafe KeySchema.bucketID(in: key.span.bytes), let bucket = try bucketNames()[id],
                    let name = unsafe KeySchema.objectKey(in: key.span.bytes),
                    let position = unsafe KeySchema.versionPosition(in: key.span.bytes)
                else { throw .failed(.corruption, "a manifest belongs to no bucket") }
                return (TidyParts.link(bucket: bucket, key: ObjectKey(validated: name), position: position), key + [0])
            }
            try all.step()
        }
        return (nil, all.isValid ? all.copiedKey : nil)
    }
}
