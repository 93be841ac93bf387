package import HTTPServer
package import Metadata
import NIOHTTP1

extension S3Operations {
    /// GetObjectTagging: an empty set for an object without tags.
    package func getObjectTagging(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let info = try await objectInfo(request)
        var headers = HTTPResponseHeaders.xml
        headers.addVersion(info.versionID, info.bucketVersioning)
        return HTTPResponse(info.attributes.tags, headers: headers)
    }

    /// PutObjectTagging: takes the place of all tags that the version had.
    package func putObjectTagging(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        var change = try taggingChange(request)
        change.tags = try await tagSet(of: request, .object).tags
        return HTTPResponse(status: .ok, headers: try await setTagging(change, request))
    }

    /// DeleteObjectTagging. It succeeds where there are no tags.
    package func deleteObjectTagging(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        HTTPResponse(status: .noContent, headers: try await setTagging(try taggingChange(request), request))
    }

    package func taggingChange(_ request: S3Request) throws(S3Error) -> SetObjectTagging {
        SetObjectTagging(
            bucket: try request.bucketReference(), key: try request.objectKey(), versionID: try request.versionID(), tags: [])
    }

    @discardableResult
    package func setTagging(_ change: SetObjectTagging, _ request: S3Request) async throws(S3Error) -> HTTPResponseHeaders {
        var headers = HTTPResponseHeaders()
        if request.right?.dependsOnObject == true {
            let info = try await objectInfo(request, newTags: change.tags)
            try await make(.setObjectTagging(change), ifStill: info, request)
            headers.addVersion(info.versionID, info.bucketVersioning)
            return headers
        }
        let result = try await request.answering { () async throws(MetadataError) in
            try await engine.setObjectTagging(change)
        }
        headers.addVersion(result.versionID, result.bucketVersioning)
        return headers
    }

    /// Makes a change that the object's tags allowed, if it has them still: its owner may have put another one in its place. While some
    /// members are of an older release, that is not looked at, as it was not in theirs.
    /// - Throws: `.accessChanged`, so that it is decided again.
    func make(_ change: MetadataChange, ifStill object: ObjectInfo, _ request: S3Request) async throws(S3Error) {
        var changes = [change]
        // Older versions are not replaced.
        if object.isLatest { changes = [.checkObject(try CheckObject(object, of: request)), change] }
        let outcome = try await request.answering { () async throws(MetadataError) in
            do throws(MetadataError) { return try await engine.commit(changes) } catch {
                guard error == .olderMembers else { throw error }
                return try await engine.commit([change])
            }
        }
        guard case .refused(let place, let error) = outcome else { return }
        throw place == 0 && changes.count > 1 ? .accessChanged : S3Error(error, for: request)
    }

    /// The document in a request's body.
    /// - Throws: `MalformedXML`, `InvalidTag`.
    func tagSet(of request: S3Request, _ resource: TagSet.Resource) async throws(S3Error) -> TagSet {
        let tags = try await document(of: request, root: "Tagging", byteCountMax: TagSet.documentByteCountMax) {
            document throws(S3Error) in try TagSet(document, of: resource)
        }
        guard let tags else { throw .malformedXML }
        return tags
    }
}

extension CheckObject {
    /// The newest version is still this one, with the same tags.
    package init(_ object: ObjectInfo, of request: S3Request) throws(S3Error) {
        self.init(
            bucket: try request.bucketReference(), key: try request.objectKey(), versionID: object.versionID,
            tags: object.attributes.tags, mayHaveMoreTags: false)
    }
}
