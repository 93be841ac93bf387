extension EngineView {
    /// Whether the change is sure to get its `predictedReply` for as long as the settings and permissions of this state hold.
    package func canPredict(_ change: MetadataChange) -> Bool {
        guard change.predictedReply != nil, let bucket = change.bucket else { return false }
        if let cause = bucket.cause {
            guard case nil = cause.request, cause.grounds?.hold(in: access) != false else { return false }
        }
        let record = try? readFromMemory { reader throws(MetadataReadError) in try reader.bucket(bucket) }
        return record?.versioning == .unversioned && record?.controls.isUnderQuota == false
            && !bucket.name.hasPrefix(BucketControls.notesPrefix)
    }
}

extension MetadataReply {
    package var asEventual: MetadataReply {
        switch self {
        case .put(var result):
            result.isEventual = true
            return .put(result)
        case .deleted(var result):
            result.isEventual = true
            return .deleted(result)
        default: return self
        }
    }
}
