import Authorization
import NIOCore
import NIOHTTP1

/// The part of the S3 Control API that this service has: the public access block of an account, and the tags of buckets.
///
/// Its paths could be those of objects. What tells its requests apart is the header `x-amz-account-id`.
enum S3Control {
    static let publicAccessBlockPath = "/v20180820/configuration/publicAccessBlock"
    /// The ARN of the resource follows.
    static let tagsPathPrefix = "/v20180820/tags/"

    /// The name in `arn:aws:s3:::name`; nil for the ARN of anything but a bucket.
    static func bucket(arn: ArraySlice<UInt8>) -> String? {
        let prefix = "arn:aws:s3:::".utf8
        let name = arn.dropFirst(prefix.count)
        guard arn.starts(with: prefix), !name.isEmpty, !name.contains(UInt8(ascii: "/")) else { return nil }
        return String(decoding: name, as: UTF8.self)
    }

    /// - Parameter bucket: empty if the path names something else.
    static func taggingOperation(method: HTTPMethod, bucket: String) throws(S3Error) -> S3Operation {
        guard !bucket.isEmpty else {
            throw .invalidRequest("The resource must be a bucket, with an ARN like arn:aws:s3:::bucket.")
        }
        switch method {
        case .GET: return .listTagsForResource
        case .POST: return .tagResource
        case .DELETE: return .untagResource
        default: throw .methodNotAllowed(method, .bucket, allow: [.GET, .POST, .DELETE])
        }
    }

    /// Whether the request is one of S3 Control, also one that this service does not have.
    static func isAddressed(target: String, headers: HTTPHeaders) -> Bool {
        headers.contains(name: "x-amz-account-id")
            && (try? S3Target(parsing: target))?.path.starts(with: "/v20180820/".utf8) == true
    }

    /// S3 Control has `<ErrorResponse>` around the `<Error>` of S3. Without it, the SDK for Go does not find the code.
    static func errorDocument(wrapping document: ByteBuffer) -> ByteBuffer {
        let bytes = document.readableBytesView
        // The first line is the XML declaration.
        let start = bytes.firstIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? bytes.startIndex
        var wrapped = ByteBuffer(bytes: bytes[..<start])
        wrapped.writeString("<ErrorResponse>")
        wrapped.writeBytes(bytes[start...])
        wrapped.writeString("</ErrorResponse>")
        return wrapped
    }
}
