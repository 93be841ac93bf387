/// One step of the work on parts that no client waits for. A stale or repeated step is harmless.
package enum TidyParts: Hashable, Sendable {
    /// Goes on with these tasks in order, for `PartLimits.stepCountMax` parts.
    case run([PartTask.ID])
    /// Moves a long manifest that an earlier release wrote into a `PartList`.
    case link(bucket: String, key: ObjectKey, position: CommitPosition)

    package static let taskCountMax = 100
}

extension TidyParts: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .tidyParts(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        let priority: SpacePriority = if case .run = self { .urgent } else { .growing }
        return OperationTraits(.tidyParts, body: nil, extraByteCount: 1024, priority: priority)
    }

    func encode(to encoder: inout OperationEncoder) {
        switch self {
        case .run(let tasks):
            encoder.write(false)
            encoder.write(list: tasks)
        case .link(let bucket, let key, let position):
            encoder.write(true)
            encoder.write(bucket)
            encoder.write(key)
            encoder.write(record: position)
        }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        if try decoder.readPresence() {
            self = try .link(bucket: decoder.readText(), key: decoder.readKey(), position: decoder.readRecord())
        } else {
            self = try .run(decoder.readList())
        }
    }
}
