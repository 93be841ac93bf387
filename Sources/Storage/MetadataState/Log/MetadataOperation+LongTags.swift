// Below `ClusterVersion.storeCalls` nothing has a long entity tag, so a condition on one can be logged as matching nothing.
// The upgrade and a put of that tag may still overtake the entry. `If-Match` then fails as it would have a moment earlier, but
// `If-None-Match` must protect the new object, so it keeps a fingerprint of the tag.

extension MetadataOperation.Payload {
    /// The same changes, without the long tags that they compare.
    package var withoutLongMatches: Self {
        switch self {
        case .change(let change): .change(change.withoutLongMatches)
        case .batchOps(let changes): .batchOps(changes.map { $0.withoutLongMatches })
        case .transaction(let changes): .transaction(changes.map { $0.withoutLongMatches })
        }
    }
}

extension MetadataChange {
    fileprivate var withoutLongMatches: MetadataChange {
        switch self {
        case .putObject(let put):
            var conditions = put.conditions
            conditions.replaceLongMatches()
            return .putObject(
                PutObject(
                    bucket: put.bucket, key: put.key, body: put.body, etag: put.etag, checksum: put.checksum,
                    attributes: put.attributes, owner: put.owner, conditions: conditions, protection: put.protection))
        case .deleteObject(var request):
            request.conditions.replaceLongMatches()
            return request.change
        case .checkObject(var request):
            request.conditions.replaceLongMatches()
            return request.change
        case .updateMetadata(var request):
            request.conditions.replaceLongMatches()
            return request.change
        case .renameObject(var request):
            request.conditions.replaceLongMatches()
            request.sourceConditions.replaceLongMatches()
            return request.change
        case .completeMultipartUpload(var request):
            request.conditions.replaceLongMatches()
            for place in request.parts.indices where request.parts[place].etag.isLong { request.parts[place].etag = .foreign }
            return request.change
        default: return self
        }
    }
}

extension WriteConditions {
    fileprivate mutating func replaceLongMatches() {
        ifMatch = ifMatch.map { $0.isLong ? ETagMatch.foreign : $0 }
        for case (let place, .tag(let tag)) in ifNoneMatch.enumerated() where tag.isLong {
            ifNoneMatch[place] = .tag(tag.fingerprint)
        }
    }
}

extension EntityTag {
    /// A short tag that stands for this long one. No upload has so many parts.
    var fingerprint: EntityTag { EntityTag(high: high &+ tailHigh, low: low &+ tailLow &+ UInt64(partCount), partCount: .max) }
}
