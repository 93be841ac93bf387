package import BodyIdentity
import KeyValueStore

extension MetadataReader {
    /// The stored bodies of a version, if a copy may use them: they are where its own would go, and nothing is set to move them.
    ///
    /// - Parameters:
    ///   - part: the number of the only part that is copied. Nil: the whole version is.
    ///   - name: the copy's bucket.
    /// - Returns: none if the bytes have to be copied.
    package func sharableBodies(
        of source: SharedSource, part: UInt16?, into name: String
    ) throws(MetadataReadError) -> [StoredBody] {
        guard let origin = try bucket(named: source.bucket), let target = try bucket(named: name),
            origin.owner.canonicalID == target.owner.canonicalID, let found = try version(source, in: origin)
        else { return [] }
        var bodies: [StoredBody] = []
        if let id = found.record.bodyID { bodies.append(StoredBody(id: id, length: found.record.storedSize)) }
        for entry in try manifest(of: found)?.parts ?? [] where part == nil || part == entry.number {
            if let body = entry.record.storedBody { bodies.append(body) }
        }
        let wanted: String? = if let store = source.copyStore { store } else { try place(of: target).store }
        for body in bodies {
            guard try bodyReference(body.id)?.copy?.store == wanted, try move(of: body.id) == nil else { return [] }
        }
        return bodies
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
