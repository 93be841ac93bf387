package import Authorization
import Engines
package import MetadataState

extension ObjectOperations {
    package func taggingChange(_ request: ClientRequest) throws(S3Error) -> SetObjectTagging {
        SetObjectTagging(
            bucket: try request.bucketReference(), key: try request.objectKey(), versionID: try request.versionID(), tags: [])
    }

    /// The conditions of a request that changes tags, as the check that precedes the change. Nil if it has none.
    package func taggingCheck(_ request: ClientRequest) throws(S3Error) -> CheckObject? {
        let conditions = try request.writeConditions()
        if conditions.isEmpty { return nil }
        guard request.versionText == nil else {
            throw S3Error("InvalidArgument", .badRequest, "A change of tags cannot have both a condition and a version id.")
        }
        return CheckObject(bucket: try request.bucketReference(), key: try request.objectKey(), conditions: conditions)
    }

    package func setTagging(_ change: SetObjectTagging, _ request: ClientRequest) async throws(S3Error) -> PutObjectResult {
        let check = try taggingCheck(request)
        let info = request.right?.dependsOnObject == true ? try await objectInfo(request, newTags: change.tags) : nil
        return SetObjectTagging.unwrap(try await make(change.change, after: check, ifStill: info, request))
    }

    /// Makes a change that the object's tags allowed, if it has them still: its owner may have put another one in its place.
    /// - Throws: `.accessChanged`, so that it is decided again.
    @discardableResult
    package func make(
        _ change: MetadataChange, after check: CheckObject? = nil, ifStill object: ObjectInfo?, _ request: ClientRequest
    ) async throws(S3Error) -> MetadataReply {
        let changes = check.map { [$0.change, change] } ?? [change]
        var guards: [MetadataChange] = []
        // Older versions are not replaced.
        if let object, object.isLatest { guards = [.checkObject(try CheckObject(object, of: request))] }
        let outcome = try await request.answering { () async throws(EngineError) in
            try await engine.commitOnce(guards + changes)
        }
        switch outcome {
        case .committed(let replies): return replies[replies.count - 1]
        case .refused(let place, let error): throw place < guards.count ? .accessChanged : S3Error(error, for: request)
        }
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
