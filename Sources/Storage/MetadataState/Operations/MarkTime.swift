/// Replaces the stored `TimeMark`.
package struct MarkTime: Hashable, Sendable {
    package var mark: TimeMark

    package init(_ mark: TimeMark) { self.mark = mark }
}

extension MarkTime: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .markTime(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.markTime, body: nil, extraByteCount: 0, priority: .urgent) }

    func encode(to encoder: inout OperationEncoder) { encoder.write(record: mark) }

    init(from decoder: inout OperationDecoder) throws(DecodingError) { mark = try decoder.readRecord() }
}
