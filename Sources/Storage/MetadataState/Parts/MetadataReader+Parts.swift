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

    /// What needs each body now. The reference of a body in a list still names what needed it before. Reads each manifest once.
    /// - Returns: `.versions` where that cannot be told without a search.
    func owners(of ids: some Sequence<BodyID>) throws(MetadataReadError) -> [BodyID: BodyReference.Owner] {
        var owners: [BodyID: BodyReference.Owner] = [:]
        var named: [[UInt8]: [BodyID]] = [:]
        for id in ids {
            switch try bodyReference(id)?.owner {
            case .part(let key)?: owners[id] = try owner(ofPart: key)
            case .version(let key)?: named[key, default: []].append(id)
            case let other: owners[id] = other
            }
        }
        for (key, ids) in named {
            let own = try unsharedBodies(at: key)
            for id in ids { owners[id] = own.contains(id) ? .version(key: key) : .versions(count: 1) }
        }
        return owners
    }

    private func owner(ofPart key: [UInt8]) throws(MetadataReadError) -> BodyReference.Owner {
        guard let (upload, number) = unsafe KeySchema.part(in: key.span.bytes),
            let list = try record(KeySchema.partList(upload), in: KeySchema.system, PartList.decode), list.versionCount > 0
        else { return .part(key: key) }
        let clearing = try record(KeySchema.partTask(PartTask.ID(.clearUpload, upload)), in: KeySchema.system, PartTask.decode)
        if clearing?.kept.contains(number) == false { return .part(key: key) }
        let completed = try record(KeySchema.completed(upload), in: KeySchema.system, CompletedRecord.decode)
        guard let completed, list.versionCount == 1 else { return .versions(count: list.versionCount) }
        return .version(key: completed.versionKey)
    }

    /// None if the version is gone, or shares its list.
    private func unsharedBodies(at key: [UInt8]) throws(MetadataReadError) -> Set<BodyID> {
        if let single = try record(key, in: KeySchema.objects, VersionRecord.decode)?.bodyID { return [single] }
        let stored = try record(key, in: KeySchema.manifests, StoredManifest.decode)
        if case .whole(let whole)? = stored { return Set(whole.parts.compactMap { $0.record.storedBodyID }) }
        guard let list = stored?.list,
            try record(KeySchema.partList(list), in: KeySchema.system, PartList.decode)?.versionCount == 1,
            let listed = try manifest(at: key)
        else { return [] }
        return Set(listed.parts.compactMap { $0.record.storedBodyID })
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
