package import BodyIdentity
import KeyValueStore

extension MetadataReader {
    /// The stored bodies of a version, if a copy may use them: they are where its own would go, and nothing is set to move them.
    ///
    /// - Parameters:
    ///   - part: the number of the only part that is copied. Nil: the whole version is.
    ///   - name: the copy's bucket.
    ///   - store: the outside store of the copy's storage class, if that has one.
    /// - Returns: none if the bytes have to be copied.
    package func sharableBodies(
        of source: SharedSource, part: UInt16?, into name: String, store: String?
    ) throws(MetadataReadError) -> [StoredBody] {
        guard let origin = try bucket(named: source.bucket), let target = try bucket(named: name),
            origin.owner.canonicalID == target.owner.canonicalID, try keepsBodiesInPlace(origin), try keepsBodiesInPlace(target)
        else { return [] }
        let found: FoundVersion
        do throws(MetadataReadError) { found = try version(of: source.key, id: source.versionID, in: origin) } catch {
            guard case .failed(let failure) = error, [.noSuchVersion, .deleteMarker].contains(failure.code) else { throw error }
            return []
        }
        guard found.revision == source.revision else { return [] }
        var bodies: [StoredBody] = []
        if let id = found.record.bodyID { bodies.append(StoredBody(id: id, length: found.record.storedSize)) }
        for entry in try manifest(of: found)?.parts ?? [] where part == nil || part == entry.number {
            if let body = entry.record.storedBody { bodies.append(body) }
        }
        let wanted: String? = if let store { store } else { try place(of: target).store }
        for body in bodies {
            guard try bodyReference(body.id)?.copy?.store == wanted, try move(of: body.id) == nil else { return [] }
        }
        return bodies
    }

    /// A body has one place, so a job or a transition would move it for all objects that share it.
    private func keepsBodiesInPlace(_ bucket: BucketRecord) throws(MetadataReadError) -> Bool {
        guard try placement(of: bucket)?.job == nil else { return false }
        guard bucket.controls.hasLifecycle else { return true }
        return try lifecycle(of: bucket)?.storageClasses.isEmpty ?? true
    }
}
