package import Authorization
package import MetadataState
package import NIOHTTP1
package import SharedOperations
import TextFormats

extension ReadConditions {
    /// - Parameter prefix: `x-amz-copy-source-` for a copy's source. A date that is none is ignored (RFC 9110, 13.1.3).
    package init(_ headers: HTTPHeaders, prefix: String = "") {
        func tags(_ name: String, weak: Bool) -> [ETagMatch]? {
            let values = headers[prefix + name]
            return values.isEmpty ? nil : ETagMatch.list(values, weak: weak)
        }
        self.init()
        ifMatch = tags("if-match", weak: false)
        ifNoneMatch = tags("if-none-match", weak: true)
        ifModifiedSince = headers.first(name: prefix + "if-modified-since").flatMap { HTTPDate.milliseconds($0) }
        ifUnmodifiedSince = headers.first(name: prefix + "if-unmodified-since").flatMap { HTTPDate.milliseconds($0) }
    }
}

extension WriteConditions {
    package init(writeHeaders headers: HTTPHeaders) throws(S3Error) {
        try self.init(match: headers["if-match"], noneMatch: headers["if-none-match"])
    }

    /// The conditions of DeleteObject.
    package init(deleteHeaders headers: HTTPHeaders) throws(S3Error) {
        try self.init(writeHeaders: headers)
        if let text = headers.first(name: "x-amz-if-match-last-modified-time") {
            guard let milliseconds = HTTPDate.milliseconds(text) else {
                throw .invalidArgument("The date is not valid.", name: "x-amz-if-match-last-modified-time", value: text)
            }
            ifMatchLastModifiedMilliseconds = milliseconds
        }
        if let text = headers.first(name: "x-amz-if-match-size") {
            guard let size = UInt64(text.trimmed) else {
                throw .invalidArgument("The size is not valid.", name: "x-amz-if-match-size", value: text)
            }
            ifMatchSize = size
        }
    }
}
