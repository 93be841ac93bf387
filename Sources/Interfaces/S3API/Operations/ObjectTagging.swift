package import Authorization
package import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

extension S3Operations {
    /// GetObjectTagging: an empty set for an object without tags.
    package func getObjectTagging(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let info = try await objects.objectInfo(request.facts)
        var headers = HTTPResponseHeaders.xml
        headers.addVersion(info.versionID, info.bucketVersioning)
        headers.add(revision: info.revision)
        return HTTPResponse(info.attributes.tags, headers: headers)
    }

    /// PutObjectTagging: takes the place of all tags that the version had.
    package func putObjectTagging(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        var change = try objects.taggingChange(request.facts)
        change.tags = try await tagSet(of: request, .object).tags
        return HTTPResponse(status: .ok, headers: try await setTagging(change, request))
    }

    /// DeleteObjectTagging. It succeeds where there are no tags.
    package func deleteObjectTagging(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        HTTPResponse(status: .noContent, headers: try await setTagging(try objects.taggingChange(request.facts), request))
    }

    private func setTagging(_ change: SetObjectTagging, _ request: S3Request) async throws(S3Error) -> HTTPResponseHeaders {
        let result = try await objects.setTagging(change, request.facts)
        var headers = HTTPResponseHeaders()
        headers.addVersion(result.versionID, result.bucketVersioning)
        headers.add(revision: result.revision)
        return headers
    }

    /// The document in a request's body.
    /// - Throws: `MalformedXML`, `InvalidTag`.
    func tagSet(of request: S3Request, _ resource: TagSet.Resource) async throws(S3Error) -> TagSet {
        let tags = try await document(of: request, root: "Tagging", byteCountMax: TagSet.documentByteCountMax) {
            document throws(S3Error) -> TagSet in
            // minio-py leaves out an empty TagSet.
            if document.children.isEmpty, document.trimmedText.isEmpty { return try TagSet(list: document, of: resource) }
            return try TagSet(document, of: resource)
        }
        guard let tags else { throw .malformedXML }
        return tags
    }
}
