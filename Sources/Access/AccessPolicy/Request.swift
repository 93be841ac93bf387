import TextFormats

/// What is to be decided.
package struct Request: Sendable {
    package var principal: Principal
    package var action: Action
    /// An ARN, as `arn(bucket:key:)` makes them.
    package var resource: String
    /// The account that owns the resource, or will own it.
    package var resourceAccount: String

    package init(principal: Principal, action: Action, resource: String, resourceAccount: String) {
        self.principal = principal
        self.action = action
        self.resource = resource
        self.resourceAccount = resourceAccount
    }

    package static func arn(bucket: String, key: String? = nil) -> String {
        arn(bucket: bucket, keyBytes: key.map { Array($0.utf8) })
    }

    /// Bytes that are not UTF-8 become replacement characters.
    package static func arn(bucket: String, keyBytes key: [UInt8]?) -> String {
        String(asciiByteCountMax: 14 + bucket.utf8.count + (key?.count ?? 0)) { text in
            var bucket = bucket
            text.append("arn:aws:s3:::")
            bucket.withUTF8 { unsafe text.append(copying: $0) }
            guard let key else { return }
            text.append("/")
            unsafe key.withUnsafeBufferPointer { unsafe text.append(copying: $0) }
        }
    }
}
