package import MetadataState

extension EngineReader {
    /// The version that a change has made. The feed keeps no bodies, so it comes from the present state.
    /// - Parameter orRevised: also accepts a later revision that has the same body.
    /// - Returns: nil if the change made none, or it is gone.
    package func version(
        madeBy change: ChangeRecord, orRevised: Bool
    ) throws(MetadataReadError) -> (object: SmallObject, isRevised: Bool)? {
        guard change.revision != 0, !change.key.isEmpty, change.kind != .objectDeleted, change.kind != .deleteMarkerCreated,
            let bucket = try bucket(named: change.bucket), bucket.id == change.bucketID
        else { return nil }
        do throws(MetadataReadError) {
            let found = try metadata.version(of: ObjectKey(validated: change.key), id: change.versionID ?? .null, in: bucket)
            let isRevised = found.record.revision != change.revision
            let hasSameBody = found.record.etag == change.etag && found.record.size == change.size
            guard !isRevised || orRevised && hasSameBody else { return nil }
            return (object: try metadata.smallObject(found, in: bucket), isRevised: isRevised)
        } catch {
            guard case .failed(let cause) = error, [.noSuchVersion, .deleteMarker].contains(cause.code) else { throw error }
            return nil
        }
    }
}
