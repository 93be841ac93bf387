import AdminAPI
import AdminDocuments
import Authorization
import Engines
import HTTP1Server
import MetadataState
import S3API
import SharedOperations

/// The preview of a lifecycle rule, for those who could find out the same by saving the rule and listing the bucket.
extension ConsoleService {
    func previewLifecycle(
        _ request: HTTPRequest, on node: AdministeredNode?
    ) async throws(AdminError) -> LifecyclePreviewDocument {
        typealias Outcome = Result<LifecyclePreviewDocument, AdminError>
        let caller = try await caller(of: request, isNewest: true)
        guard let node else { throw .noSuchPage }
        var wanted = try LifecyclePreviewRequest(try request.smallBody(upTo: 64 << 10))
        // Reading the stored rules is another permission.
        guard wanted.rules != nil else { throw .malformed("The field 'rules' is missing.") }
        // A page should cost about as much as one of a listing.
        (wanted.limit, wanted.scanLimit) = (min(wanted.limit, 10), min(wanted.scanLimit, 2000))
        let outcome: Outcome
        do throws(S3Error) {
            outcome = try await s3.operations.objects.inTurn(of: S3Identity(caller)) { () async throws(S3Error) -> Outcome in
                let admitted = try await admit(caller, toPreview: wanted.bucket, request)
                do throws(AdminError) { return .success(try await node.preview(wanted, admitted: admitted)) } catch {
                    return .failure(error)
                }
            }
        } catch { throw AdminError(error) }
        return try outcome.get()
    }

    /// Returns the bucket's id, because its name can pass to another account at any time.
    private func admit(_ caller: S3Credential, toPreview name: String, _ request: HTTPRequest) async throws(S3Error) -> (
        bucket: BucketID, readsTags: Bool
    ) {
        try BucketName.validate(name)
        var ids: Set<BucketID> = []
        var readsTags = false
        for operation in [S3Operation.putBucketLifecycle, .listObjectVersions, .listMultipartUploads] {
            var asked = asking(operation, bucket: name, request, by: caller)
            asked.admit(try await s3.operations.access.right(of: asked))
            if operation == .putBucketLifecycle { readsTags = try await s3.operations.access.mayReadAllTags(by: asked) }
            let reference = try asked.bucketReference()
            do throws(EngineError) { ids.insert(try await s3.engine.getBucket(reference, read: .eventual).id) } catch {
                throw S3Error(error)
            }
        }
        guard ids.count == 1, let id = ids.first else { throw .accessChanged }
        return (id, readsTags)
    }
}
