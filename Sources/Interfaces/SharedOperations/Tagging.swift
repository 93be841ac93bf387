package import Authorization
import Engines
package import MetadataState

extension ObjectOperations {
    package func taggingChange(_ request: ClientRequest) throws(S3Error) -> SetObjectTagging {
        SetObjectTagging(
            bucket: try request.bucketReference(), key: try request.objectKey(), versionID: try request.versionID(), tags: [])
    }

    @discardableResult
    package func setTagging(_ change: SetObjectTagging, _ request: ClientRequest) async throws(S3Error) -> (
        id: ObjectVersionID, versioning: BucketVersioning
    ) {
        if request.right?.dependsOnObject == true {
            let info = try await objectInfo(request, newTags: change.tags)
            try await make(.setObjectTagging(change), ifStill: info, request)
            return (info.versionID, info.bucketVersioning)
        }
        let result = try await engine.write(change, for: request)
        return (result.versionID, result.bucketVersioning)
    }

    /// Makes a change that the object's tags allowed, if it has them still: its owner may have put another one in its place. While some
    /// members are of an older release, that is not looked at, as it was not in theirs.
    /// - Throws: `.accessChanged`, so that it is decided again.
    package func make(_ change: MetadataChange, ifStill object: ObjectInfo, _ request: ClientRequest) async throws(S3Error) {
        var changes = [change]
        // Older versions are not replaced.
        if object.isLatest { changes = [.checkObject(try CheckObject(object, of: request)), change] }
        let outcome = try await request.answering { () async throws(EngineError) in
            do throws(EngineError) { return try await engine.commit(changes) } catch {
                guard error == .olderMembers else { throw error }
                return try await engine.commit([change])
            }
        }
        guard case .refused(let place, let error) = outcome else { return }
        throw place == 0 && changes.count > 1 ? .accessChanged : S3Error(error, for: request)
    }
}

extension CheckObject {
    /// The newest version is still this one, with the same tags.
    package init(_ object: ObjectInfo, of request: ClientRequest) throws(S3Error) {
        self.init(
            bucket: try request.bucketReference(), key: try request.objectKey(), versionID: object.versionID,
            tags: object.attributes.tags, mayHaveMoreTags: false)
    }
}
