/// One step of the census, which counts the references to external bodies that earlier releases have stored.
package struct CountExternalBodies: Hashable, Sendable {
    package init() {}
}

extension CountExternalBodies: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .countExternalBodies(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.countExternalBodies, body: nil, extraByteCount: 0, priority: .growing) }

    func encode(to encoder: inout OperationEncoder) {}

    init(from decoder: inout OperationDecoder) throws(DecodingError) {}
}
