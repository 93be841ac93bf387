/// Stops or resumes the lifecycle rules of all buckets. No expiry that follows a pause in the log takes effect.
package struct PauseLifecycle: Hashable, Sendable {
    package var isPaused: Bool

    package init(_ isPaused: Bool) { self.isPaused = isPaused }
}

extension PauseLifecycle: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .pauseLifecycle(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.pauseLifecycle, body: nil, extraByteCount: 0, priority: .removing) }

    func encode(to encoder: inout OperationEncoder) { encoder.write(isPaused) }

    init(from decoder: inout OperationDecoder) throws(DecodingError) { isPaused = try decoder.readPresence() }
}
