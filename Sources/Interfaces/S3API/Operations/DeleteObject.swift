package import Authorization
package import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations

extension S3Operations {
    /// DeleteObject: hides the object behind a marker, removes it, or removes the version named. What is not there is deleted.
    package func deleteObject(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        var target = try DeleteObject(request.facts) { () throws(S3Error) in try WriteConditions(deleteHeaders: request.headers)
        }
        target.conditions.ifRevision = request.facts.ifRevision
        if target.versionID != nil { target.release = try governanceBypass(request.headers, by: request.facts) }
        let result: DeleteObjectResult
        do throws(S3Error) {
            result = try await engine.write(target, consistency: request.facts.write, for: request.facts)
        } catch {
            let foundMarker = error.headers.contains { $0.name == "x-amz-delete-marker" }
            guard error.code == "NoSuchKey", target.acceptsAbsence(foundMarker: foundMarker) else { throw error }
            return HTTPResponse(status: .noContent, headers: HTTPResponseHeaders())
        }
        var headers = HTTPResponseHeaders()
        if result.isDeleteMarker { headers.add(name: "x-amz-delete-marker", value: "true") }
        headers.add("x-amz-version-id", ifPresent: result.versionID?.text)
        headers.add(revision: result.revision)
        return HTTPResponse(status: .noContent, headers: headers)
    }
}

extension DeleteObject {
    /// Conditions on the size and the time hold for a missing object, so that such a deletion can be repeated. `If-Match` does not.
    func acceptsAbsence(foundMarker: Bool) -> Bool {
        // The version to be deleted is that marker, and it is still there.
        if foundMarker, versionID != nil { return false }
        return conditions.ifMatch.isEmpty
            && (conditions.ifMatchSize != nil || conditions.ifMatchLastModifiedMilliseconds != nil)
    }
}
