package import SwiftProtobuf

/// The details that clients know (https://cloud.google.com/apis/design/errors#error_details). Any other message will do, too:
/// `Google_Protobuf_Any(message:)`.
extension GRPCStatus {
    /// The same status with one more message for programs.
    package func with(_ detail: some Message) -> GRPCStatus {
        var status = self
        // Fails for proto2's required fields only.
        if let detail = try? Google_Protobuf_Any(message: detail) { status.details.append(detail) }
        return status
    }

    /// - Parameters:
    ///   - reason: in capitals, `LOCK_HELD`; with the domain it names the error for ever.
    ///   - domain: who defines the reason, as `metadata.rustfs.com`.
    package func with(reason: String, domain: String, metadata: [String: String] = [:]) -> GRPCStatus {
        var status = self
        status.reason = reason
        return status.with(
            Google_Rpc_ErrorInfo.with {
                $0.reason = reason
                $0.domain = domain
                $0.metadata = metadata
            })
    }

    /// How long a client should wait before it tries again.
    package func with(retryDelay: Duration) -> GRPCStatus {
        let (seconds, attoseconds) = retryDelay.components
        return with(
            Google_Rpc_RetryInfo.with {
                $0.retryDelay = Google_Protobuf_Duration(seconds: seconds, nanos: Int32(attoseconds / 1_000_000_000))
            })
    }

}
