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
        if attempt.isInSession {
            return OperationTraits(.fenceSessionCall, needs: .safeDefaults, body: nil, extraByteCount: 0, priority: .removing)
        }
        let isOwned = attempt.account != nil
        return OperationTraits(isOwned ? .fenceOwnedRequest : .fenceRequest, body: nil, extraByteCount: 0, priority: .removing)
    }

    func encode(to encoder: inout OperationEncoder) { encoder.write(attempt) }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        let type = decoder.changeType
        attempt = try decoder.readAttempt(hasAccount: type != .fenceRequest, hasTicket: type == .fenceSessionCall)
    }
}
