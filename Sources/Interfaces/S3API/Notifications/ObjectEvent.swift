package import MetadataState

/// What can happen to an object, by S3's names ("Supported event types") without `s3:`.
package enum ObjectEvent: String, Sendable, CaseIterable {
    case put = "ObjectCreated:Put"
    case post = "ObjectCreated:Post"
    case copy = "ObjectCreated:Copy"
    case multipartUpload = "ObjectCreated:CompleteMultipartUpload"
    case deleted = "ObjectRemoved:Delete"
    case deleteMarkerCreated = "ObjectRemoved:DeleteMarkerCreated"
    case tagged = "ObjectTagging:Put"
    case untagged = "ObjectTagging:Delete"
    case accessControlListChanged = "ObjectAcl:Put"
    case expired = "LifecycleExpiration:Delete"
    case expiredByMarker = "LifecycleExpiration:DeleteMarkerCreated"

    /// - Returns: nil for a change of a bucket or of a lock.
    package init?(_ change: ChangeRecord) {
        if change.cause.means == .lock { return nil }
        let isExpiry = change.cause.means == .lifecycle
        switch change.kind {
        case .objectCreated:
            switch change.cause.means {
            case .put, .lifecycle, .lock, .lease: self = .put
            case .post: self = .post
            case .copy: self = .copy
            case .multipartUpload: self = .multipartUpload
            }
        // By a copy of the object to itself.
        case .metadataChanged: self = .copy
        case .objectDeleted: self = isExpiry ? .expired : .deleted
        case .deleteMarkerCreated: self = isExpiry ? .expiredByMarker : .deleteMarkerCreated
        case .tagsChanged: self = change.tags.isEmpty ? .untagged : .tagged
        case .accessControlListChanged: self = .accessControlListChanged
        case .bucketCreated, .bucketDeleted, .bucketChanged: return nil
        }
    }

    /// All that a configuration may name, with the events that each stands for.
    static let patterns: [String: Set<ObjectEvent>] = {
        var patterns: [String: Set<ObjectEvent>] = [:]
        for event in allCases {
            patterns["s3:\(event.rawValue)"] = [event]
            let group = event.rawValue.prefix { $0 != ":" }
            patterns["s3:\(group):*", default: []].insert(event)
        }
        // S3 has no such name.
        patterns["s3:ObjectAcl:*"] = nil
        return patterns
    }()
}
