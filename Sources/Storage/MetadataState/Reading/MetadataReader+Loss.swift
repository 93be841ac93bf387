package import BodyIdentity
import KeyValueStore

/// Lost bodies, and the objects that need them.
extension MetadataReader {
    package func isLost(_ id: BodyID) throws(MetadataReadError) -> Bool {
        try record(KeySchema.lost(id), in: KeySchema.system, UInt64.decode) != nil
    }

    /// The bodies that a promotion has marked, in the order of their ids.
    package func lostBodies(after last: BodyID?, countMax: Int) throws(MetadataReadError) -> [StoredBody] {
        let prefix = KeySchema.lostPrefix
        let start: [UInt8] = last.map { KeySchema.lost($0) + [0] } ?? prefix
        var marks = try cursor(in: KeySchema.system, from: start, to: KeySchema.past(prefix))
        var bodies: [StoredBody] = []
        while marks.isValid, bodies.count < countMax {
            let key = Array(marks.copiedKey.dropFirst(prefix.count))
            guard let id = unsafe KeySchema.bodyID(in: key.span.bytes) else { throw .malformedKey }
            bodies.append(StoredBody(id: id, length: try marks.decodeValue(UInt64.decode)))
            try marks.step()
        }
        return bodies
    }

    /// In the order of the store. Reads all versions and parts if several share one of the bodies, because its reference does not name them.
    package func objects(needing bodies: Set<BodyID>) throws(MetadataReadError) -> [LostObject] {
        var versionKeys: Set<[UInt8]> = []
        var (partKeys, isShared) = ([UploadID: [UInt16]](), false)
        for owner in try owners(of: bodies).values {
            switch owner {
            case .versions: isShared = true
            case .version(let key): versionKeys.insert(key)
            case .part(let key):
                guard let (upload, number) = unsafe KeySchema.part(in: key.span.bytes) else { throw .malformedKey }
                partKeys[upload, default: []].append(number)
            }
        }
        if isShared { versionKeys = try versions(needing: bodies) }

        let names = try bucketNames()
        var found: [LostObject] = []
        func add(_ key: [UInt8], _ kind: LostObject.Kind, size: UInt64, at milliseconds: UInt64) throws(MetadataReadError) {
            guard let id = unsafe KeySchema.bucketID(in: key.span.bytes), let bucket = names[id],
                let name = unsafe KeySchema.objectKey(in: key.span.bytes)
            else { throw .failed(.corruption, "an object or an upload belongs to no bucket") }
            found.append(
                LostObject(
                    bucket: bucket, key: ObjectKey(validated: name), kind: kind, size: size, modifiedMilliseconds: milliseconds)
            )
        }
        for key in versionKeys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            guard let version = try record(key, in: KeySchema.objects, VersionRecord.decode),
                let position = unsafe KeySchema.versionPosition(in: key.span.bytes)
            else { throw .malformedKey }
            try add(key, .version(version.flags.versionID(at: position)), size: version.size, at: version.writtenMilliseconds)
        }
        if isShared { partKeys = try parts(needing: bodies) }
        var uploads = try cursor(in: KeySchema.uploads, from: [], to: [0xFF])
        while uploads.isValid, !partKeys.isEmpty {
            guard let upload = uploads.withKey({ KeySchema.uploadID(in: $0) }) else { throw .malformedKey }
            for number in partKeys.removeValue(forKey: upload)?.sorted() ?? [] {
                guard let part = try record(KeySchema.part(upload, number), in: KeySchema.parts, PartRecord.decode) else {
                    throw .malformedKey
                }
                try add(uploads.copiedKey, .part(upload, number: number), size: part.size, at: part.modifiedMilliseconds)
            }
            try uploads.step()
        }
        return found
    }

    private func versions(needing bodies: Set<BodyID>) throws(MetadataReadError) -> Set<[UInt8]> {
        var keys: Set<[UInt8]> = []
        var all = try cursor(in: KeySchema.objects, from: [], to: [0xFF])
        while all.isValid {
            let version = try all.decodeValue(VersionRecord.decode)
            var needed: [BodyID] = version.bodyID.map { [$0] } ?? []
            if version.flags.hasStoredParts {
                let manifest = try self.manifest(at: all.copiedKey)
                needed = manifest?.parts.compactMap { $0.record.storedBodyID } ?? []
            }
            if !bodies.isDisjoint(with: needed) { keys.insert(all.copiedKey) }
            try all.step()
        }
        return keys
    }

    private func parts(needing bodies: Set<BodyID>) throws(MetadataReadError) -> [UploadID: [UInt16]] {
        var numbers: [UploadID: [UInt16]] = [:]
        var all = try cursor(in: KeySchema.parts, from: [], to: [0xFF])
        while all.isValid {
            if let id = try all.decodeValue(PartRecord.decode).storedBodyID, bodies.contains(id) {
                let key = all.copiedKey
                guard let (upload, number) = unsafe KeySchema.part(in: key.span.bytes) else { throw .malformedKey }
                numbers[upload, default: []].append(number)
            }
            try all.step()
        }
        return numbers
    }

    func bucketNames() throws(MetadataReadError) -> [BucketID: String] {
        var names: [BucketID: String] = [:]
        var all = try cursor(in: KeySchema.buckets, from: [], to: [0xFF])
        while all.isValid {
            let id = try all.decodeValue(BucketRecord.decode).id
            names[id] = String(decoding: all.copiedKey, as: UTF8.self)
            try all.step()
        }
        return names
    }
}

extension MetadataReadError {
    fileprivate static let malformedKey = MetadataReadError.failed(.corruption, "a key is malformed, or its record is missing")
}
