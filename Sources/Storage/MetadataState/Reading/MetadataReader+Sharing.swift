package import BodyIdentity
import KeyValueStore

extension MetadataReader {
    /// The stored bodies of a version, if a copy may use them: they are where its own would go, and nothing is set to move them.
    ///
    /// - Parameters:
    ///   - part: the number of the only part that is copied. Nil: the whole version is.
    ///   - name: the copy's bucket.
    ///   - cached: that part's body, if it is known without the manifest.
    /// - Returns: none if the bytes have to be copied.
    package func sharableBodies(
        of source: SharedSource, part: UInt16?, into name: String, cached: (FoundVersion) -> StoredBody? = { _ in nil }
    ) throws(MetadataReadError) -> [StoredBody] {
        guard let origin = try bucket(named: source.bucket), let target = try bucket(named: name),
            origin.owner.canonicalID == target.owner.canonicalID, let found = try version(source, in: origin)
        else { return [] }
        var bodies: [StoredBody] = []
        if let id = found.record.bodyID { bodies.append(StoredBody(id: id, length: found.record.storedSize)) }
        if let body = cached(found) {
            bodies = [body]
        } else {
            for entry in try manifest(of: found)?.parts ?? [] where part == nil || part == entry.number {
                if let body = entry.record.storedBody { bodies.append(body) }
            }
        }
        let wanted: String? = if let store = source.copyStore { store } else { try place(of: target).store }
        for body in bodies {
            guard try bodyReference(body.id)?.copy?.store == wanted, try move(of: body.id) == nil else { return [] }
        }
        return bodies
    }

    /// Equal for bodies with the same stored bytes, in any state and however often moves have replaced them.
    package func original(of id: BodyID) throws(MetadataReadError) -> BodyID { try bodyReference(id)?.original ?? id }

    /// For bodies of another state, the other bodies of this one that have the same bytes. Reads all references.
    package func twins(of ids: [BodyID], in other: Self) throws(MetadataReadError) -> [BodyID: [BodyID]] {
        var wanted: [BodyID: [BodyID]] = [:]
        for id in ids { wanted[try other.original(of: id), default: []].append(id) }
        var twins: [BodyID: [BodyID]] = [:]
        var all = try cursor(in: KeySchema.bodies, from: [], to: [UInt8](repeating: 0xFF, count: 17))
        while all.isValid {
            let key = all.copiedKey
            guard let twin = unsafe KeySchema.bodyID(in: key.span.bytes) else {
                throw .failed(.corruption, "the key of a body is malformed")
            }
            let original: BodyID = try all.decodeValue(BodyReference.decode).original ?? twin
            for id in wanted[original] ?? [] where id != twin { twins[id, default: []].append(twin) }
            try all.step()
        }
        return twins
    }

    /// Nil if it is gone or has changed.
    func version(_ source: SharedSource, in origin: BucketRecord) throws(MetadataReadError) -> FoundVersion? {
        let found: FoundVersion
        do throws(MetadataReadError) { found = try version(of: source.key, id: source.versionID, in: origin) } catch {
            guard case .failed(let failure) = error, [.noSuchKey, .noSuchVersion, .deleteMarker].contains(failure.code) else {
                throw error
            }
            return nil
        }
        return found.revision == source.revision ? found : nil
    }
}

extension EngineReader {
    /// As `MetadataReader.sharableBodies`. The copy has just opened its source, so a long manifest is in the `PartCache`.
    package func sharableBodies(
        of source: SharedSource, part: UInt16?, into name: String
    ) throws(MetadataReadError) -> [StoredBody] {
        try metadata.sharableBodies(of: source, part: part, into: name) { version in
            guard let part, version.hasManyParts, let entry = cacheEntry(of: version) else { return nil }
            return entry.content.storedBody(ofPart: part, among: entry.parts)
        }
    }
}

extension ObjectContent {
    /// Nil unless the part is stored, and the content is not encrypted.
    package func storedBody(ofPart number: UInt16, among parts: [ObjectPart]) -> StoredBody? {
        guard let index = parts.firstIndex(where: { $0.number == number }) else { return nil }
        let start: UInt64 = parts[..<index].reduce(0) { $0 + $1.size }
        guard start < byteCount, case let found = segment(at: start), found.start == start, found.length == parts[index].size,
            case .stored(let body) = found.place
        else { return nil }
        return body
    }
}
