import BodyIdentity
import KeyValueStore

/// The records of docs/formats/part-lists.md.
extension StateChecker {
    /// - Returns: false if the key in `system` is not one of them.
    mutating func checkPartRecord(_ key: [UInt8]) throws(MetadataStoreFailure) -> Bool {
        if key.starts(with: KeySchema.partListPrefix) {
            if let list = try read(key, in: KeySchema.system, PartList.decode) { try checkList(key, list) }
        } else if key.starts(with: KeySchema.partTaskPrefix) {
            guard let task: PartTask = try recount(key) else { return true }
            let isDue: Bool
            switch task.id.kind {
            case .clearUpload: isDue = try !contains(task.key, in: KeySchema.uploads)
            case .releaseList:
                isDue = try read(KeySchema.partList(task.id.subject), in: KeySchema.system, PartList.decode)?.versionCount == 0
            case .transition, .joinJob: isDue = task.move != nil
            }
            if !isDue || key != KeySchema.partTask(task.id) {
                report.add("system \(Self.hex(key)): the task does not match its upload or part list")
            }
        } else {
            return false
        }
        return true
    }

    mutating func partTask(_ kind: PartTask.Kind, _ subject: UploadID) throws(MetadataStoreFailure) -> PartTask? {
        try read(KeySchema.partTask(PartTask.ID(kind, subject)), in: KeySchema.system, PartTask.decode)
    }

    /// A list has a reference to each body that its task has not released yet.
    private mutating func checkList(_ key: [UInt8], _ list: PartList) throws(MetadataStoreFailure) {
        ledger.stated(.partLists, key, count: list.versionCount)
        guard let id = KeySchema.listID(in: key),
            let parts = try read(KeySchema.manifest(ofList: id), in: KeySchema.manifests, ManifestRecord.decode)?.parts,
            parts.count == Int(list.partCount)
        else { return report.add("system \(Self.hex(key)): the part list does not match its manifest") }
        let task = try partTask(.releaseList, id)
        if list.versionCount == 0, task == nil { report.add("system \(Self.hex(key)): nothing releases the unused part list") }
        let descriptions =
            try read(KeySchema.descriptions(ofList: id), in: KeySchema.manifests, ExternalParts.descriptions) ?? []
        if descriptions.count != parts.count(where: { $0.record.location.isExternal }) {
            report.add("system \(Self.hex(key)): its descriptions do not match its parts")
        }
        let next = task?.nextNumber ?? 0
        for (part, description) in zip(parts, descriptions) where part.number >= next {
            ledger.found(.references, KeySchema.external(description, of: list.account))
        }
        for part in parts where part.number >= next {
            guard let body = part.record.storedBodyID else { continue }
            // The reference names whatever had the body before the list.
            let owner = try read(KeySchema.body(body), in: KeySchema.bodies, BodyReference.decode)?.owner
            try expectReference(body, BodyReference(owner ?? .versions(count: 1), length: part.record.storedSize))
        }
    }

    /// All content of lists belongs to a list.
    mutating func checkListContent() throws(MetadataStoreFailure) {
        try forEach(in: KeySchema.manifests, to: KeySchema.firstManifest, { _ in () }) {
            (checker, key, _) throws(MetadataStoreFailure) in
            if let id = KeySchema.listID(in: key), try checker.contains(KeySchema.partList(id), in: KeySchema.system) { return }
            checker.report.add("manifests \(Self.hex(key)): it belongs to no part list")
        }
    }
}
