import FileAccess
import Foundation
import TextFormats

/// Where a command reads or writes a snapshot.
package enum SnapshotLocation: Sendable, Equatable, CustomStringConvertible {
    /// Standard input or output.
    case standard
    case file(String)
    case object(bucket: String, key: String)

    /// As in the AWS CLI, a key is taken literally, without percent-decoding.
    package init(_ text: String) throws(TransferError) {
        if text == "-" {
            self = .standard
        } else if text.lowercased().hasPrefix("s3://") {
            let path = text.utf8.dropFirst(5)
            let bucket = String(decoding: path.prefix { $0 != UInt8(ascii: "/") }, as: UTF8.self)
            if bucket.contains(":"), text.contains("@") {
                throw TransferError(
                    .usage, "An S3 location cannot contain keys. They belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.")
            }
            guard !bucket.isEmpty, bucket.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) })
            else { throw TransferError(.usage, "An S3 location is s3://bucket/key. The server belongs in --s3-endpoint.") }
            self = .object(bucket: bucket, key: String(decoding: path.dropFirst(bucket.utf8.count + 1), as: UTF8.self))
        } else if text.isEmpty || text.contains("://") || text.hasPrefix("s3:") {
            throw TransferError(.usage, "A snapshot's location is a file, s3://bucket/key, or - for a pipe.")
        } else {
            self = .file(text)
        }
    }

    /// A directory or a prefix gets a file name that sorts by time. Other locations stay as they are.
    package func naming(atSeconds seconds: Double, isDifferential: Bool) -> SnapshotLocation {
        let stamp = S3Timestamp(seconds: Int64(seconds)).basicISO8601
        let name = "rustfs-\(stamp)\(isDifferential ? ".diff" : "").snap"
        switch self {
        case .file(let path) where path.hasSuffix("/"): return .file(path + name)
        case .file(let path) where (try? POSIXFileSystem().status(path).isDirectory) == true: return .file("\(path)/\(name)")
        case .object(let bucket, let key) where key.isEmpty || key.hasSuffix("/"):
            return .object(bucket: bucket, key: key + name)
        default: return self
        }
    }

    package var description: String {
        switch self {
        case .standard: "-"
        case .file(let path): path
        case .object(let bucket, let key): "s3://\(bucket)/\(key)"
        }
    }
}
