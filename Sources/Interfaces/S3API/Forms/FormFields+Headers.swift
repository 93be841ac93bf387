package import Authorization
import NIOCore
package import NIOHTTP1
import SharedOperations
import TextFormats

extension FormFields {
    /// Fields that are the headers of their names, besides those of S3.
    private static let headerNames: Set = [
        "cache-control", "content-disposition", "content-encoding", "content-language", "content-md5", "content-type",
        "expires", "if-match", "if-none-match",
    ]

    /// What a PutObject says in its headers.
    ///
    /// - Throws: `InvalidArgument` for what could not be sent as a header; `MalformedXML`, `InvalidTag` for tags.
    package func headers() throws(S3Error) -> HTTPHeaders {
        var headers = HTTPHeaders()
        for name in names {
            guard let value = self[name] else { continue }
            switch name {
            case "acl": headers.add(name: "x-amz-acl", value: try Self.headerValue(value, of: name))
            case "tagging": if !value.isEmpty { headers.add(name: "x-amz-tagging", value: try Self.tagging(value)) }
            case _ where PresignedHeaders.authenticationNames.contains(name): break
            case _ where name.hasPrefix(MinIOExtensions.headerPrefix): throw .notImplemented(header: name)
            case _ where Self.headerNames.contains(name) || name.hasPrefix("x-amz-"):
                guard HeaderText.isLowercaseToken(Array(name.utf8)[...]) else {
                    throw .invalidArgument("The form field is not valid as an HTTP header.", name: name, value: "")
                }
                headers.add(name: name, value: try Self.headerValue(value, of: name))
            default: break
            }
        }
        return headers
    }

    private static func headerValue(_ value: String, of name: String) throws(S3Error) -> String {
        guard let value = HeaderText.value(Array(value.utf8)) else {
            throw .invalidArgument("The form field is not valid as an HTTP header.", name: name, value: "")
        }
        return value
    }

    /// A form has its tags as the document of PutObjectTagging.
    private static func tagging(_ text: String) throws(S3Error) -> String {
        let document = try XMLDocument.parse(ByteBuffer(string: text))
        guard document.name == "Tagging" else { throw .malformedXML }
        return try TagSet(document, of: .object).tags.headerText
    }
}
