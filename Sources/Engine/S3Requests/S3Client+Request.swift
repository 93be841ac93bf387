package import MetadataState
package import NIOCore
package import NIOHTTP1

/// The body of a request that is sent as it becomes available, and therefore only once.
package protocol StreamedContent: Sendable {
    var byteCount: UInt64 { get }
    /// Nil at its end.
    func next() async throws -> ByteBuffer?
}

extension S3Client {
    package struct Request: Sendable {
        package var method: HTTPMethod
        package var bucket: String
        package var key: ObjectKey?
        /// Those that are nil are left out, here and of the headers.
        package var query: [String: String?]
        /// Names in lower case.
        package var headers: [String: String?]
        package var body: [UInt8]
        package var service: String
        /// For which the server may be silent; nil: the client's setting.
        package var seconds: Int64?
        /// In place of `body`. It is neither copied nor hashed, so its checksum belongs in `headers`.
        var payload: ByteBuffer?

        package init(
            method: HTTPMethod = .GET, bucket: String = "", key: ObjectKey? = nil, query: [String: String?] = [:],
            headers: [String: String?] = [:], body: [UInt8] = [], service: String = "s3", seconds: Int64? = nil
        ) {
            (self.method, self.bucket, self.key, self.query) = (method, bucket, key, query)
            (self.headers, self.body, self.service, self.seconds) = (headers, body, service, seconds)
        }

        /// A write that has failed may have had its effect, so only its caller knows how to go on. IAM reads by POST.
        var onlyReads: Bool {
            method == .GET || method == .HEAD
                || service == "iam" && ["Action=Get", "Action=List"].contains { body.starts(with: $0.utf8) }
        }
    }
}
