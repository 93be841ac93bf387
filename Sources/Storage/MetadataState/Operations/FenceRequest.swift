/// Precedes the retry of a request. Afterwards an earlier attempt has either been made or never will be.
package struct FenceRequest: Hashable, Sendable {
    package var attempt: RequestAttempt

    package init(attempt: RequestAttempt) {
        self.attempt = attempt
    }
}

extension FenceRequest: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .fenceRequest(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        OperationTraits(.fenceRequest, needs: .coordination, body: nil, extraByteCount: 0, onlyRemoves: true)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(record: attempt)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        attempt = try decoder.readRecord()
    }
}
