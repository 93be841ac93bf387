/// Removes those of the records of requests that have expired.
package struct ForgetRequests: Hashable, Sendable {
    package var requests: [RequestAttempt]

    package init(requests: [RequestAttempt]) {
        self.requests = requests
    }
}

extension ForgetRequests: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .forgetRequests(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        OperationTraits(.forgetRequests, body: nil, extraByteCount: 32 * requests.count, priority: .urgent)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(list: requests)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        requests = try decoder.readList()
    }
}
