package import Authorization
import Engines
import MetadataState

/// One step of deleting a prefix.
package struct PrefixDeletion: Sendable {
    /// The objects of one step, which is one entry of the log.
    package static var countMax: Int { MetadataOperation.batchCountMax }
    /// For a versioned bucket that is read through, where each object is first copied from the source.
    static var copiedCountMax: Int { 16 }

    package let count: Int
    /// Nil: no further object had the prefix.
    package let nextStartAfter: [UInt8]?
}

extension ObjectOperations {
    /// Deletes the first objects whose keys begin with a prefix, each as DeleteObject without a version id does.
    ///
    /// It does not check that no key has been added since it listed them, because a busy prefix could then never be deleted.
    ///
    /// - Parameter request: for the list of these objects.
    /// - Throws: `AccessDenied` if one of them may not be deleted. None is then.
    package func deletePrefix(
        _ prefix: [UInt8], after startAfter: [UInt8], _ request: ClientRequest
    ) async throws(S3Error) -> PrefixDeletion {
        let copies = engine.readsThrough(request.bucket) && engine.bucketAtHand(request.bucket)?.versioning != .unversioned
        let countMax = copies ? PrefixDeletion.copiedCountMax : PrefixDeletion.countMax
        let page = try await firstObjects(countMax, of: prefix, after: startAfter, request)
        let keys = page.objects.map(\.key)
        var bucket = try request.bucketReference()
        if request.isDecidedByPolicies {
            for (place, key) in keys.enumerated() {
                if Task.isCancelled { throw .clientLeft }
                let admitted = try await part(.deleteObject, of: request, on: key.bytes, &bucket)
                if place == 0, try await access.admitsAll(withPrefix: prefix, like: admitted) { break }
            }
        }
        if !keys.isEmpty {
            let owner = request.objectOwner
            let deletions = keys.map { [bucket] in DeleteObject(bucket: bucket, key: $0, owner: owner) }
            // No transaction, for which a read-through bucket would first copy every object from its source. Deletions without
            // conditions can only be refused for what they share: their bucket, the caller's right or the request's id.
            try await request.answering { () async throws(EngineError) in
                for outcome in try await engine.deleteObjects(deletions) { _ = try outcome.get() }
            }
        }
        return PrefixDeletion(count: keys.count, nextStartAfter: page.nextStartAfter)
    }

    /// What a call on a prefix is about.
    func firstObjects(
        _ countMax: Int, of prefix: [UInt8], after startAfter: [UInt8] = [], _ request: ClientRequest
    ) async throws(S3Error) -> ListObjectsPage {
        guard !prefix.isEmpty else { throw .invalidRequest("The prefix must not be empty.") }
        let target = ListObjects(
            bucket: try request.bucketReference(), prefix: prefix, startAfter: startAfter, maxKeys: countMax, read: request.read
        )
        return try await request.answering { () async throws(EngineError) in try await engine.listObjects(target) }
    }
}
