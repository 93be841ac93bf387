import Engines

/// What the failure of a request to complete an upload means. An error can also come inside a 200, so codes count before statuses.
enum CompletionVerdict {
    /// The object may have been created, or may still be. The request should be sent again.
    case undecided
    /// The server has done nothing, and the request should be sent again.
    case busy
    /// The server may lack conditional completions. Stores say so with 501, or with 400 and a code of their choice.
    case notUnderstood
    /// The condition does not hold.
    case unmet
    /// The upload has been completed or aborted.
    case gone
    case refused

    private static let refusalCodes: Set = [
        "InvalidPart", "InvalidPartOrder", "EntityTooSmall", "EntityTooLarge", "MalformedXML", "NoSuchBucket",
    ]

    init(_ failure: S3Failure) {
        let (status, code) = (failure.status, failure.code)
        let kind = OutsideStoreError(failure, readsKey: false).kind
        if status == 412 || code == "PreconditionFailed" || code == "FileAlreadyExists" {
            self = .unmet
        } else if kind == .full || kind == .denied || failure.isRetained || Self.refusalCodes.contains(code) {
            self = .refused
        } else if status == 404 || code == "NoSuchUpload" {
            self = .gone
        } else if failure.isUnsupported {
            self = .notUnderstood
        } else if !(300..<500).contains(status) || status == 409 {
            // As in the AWS SDKs, an unknown error inside a 200 and a garbled answer count as faults of the server.
            self = .undecided
        } else if failure.isTransient || failure.isDamage {
            self = .busy
        } else {
            self = status == 400 ? .notUnderstood : .refused
        }
    }
}
