import AccessPolicy
import IAM
import NIOCore
import TextFormats

/// Answers of IAM and STS, as AWS's query protocol writes them.
enum IAMDocument {
    /// - Parameter action: one that the service has just performed.
    static func answer(_ value: IAMValue, to action: String, requestID: String) -> ByteBuffer {
        let namespace =
            IAMRequest.service(of: action) == .sts
            ? "https://sts.amazonaws.com/doc/2011-06-15/" : "https://iam.amazonaws.com/doc/2010-05-08/"
        var document = ByteBuffer(string: "<\(action)Response xmlns=\"\(namespace)\">")
        // UpdateRole alone has a result without fields. SDKs fail if its element is missing.
        if value != .fields([]) || action == "UpdateRole" { write(value, as: "\(action)Result", to: &document) }
        document.writeString("<ResponseMetadata><RequestId>\(requestID)</RequestId></ResponseMetadata></\(action)Response>")
        return document
    }

    static func error(_ error: IAMError, requestID: String) -> ByteBuffer {
        var document = ByteBuffer(string: "<ErrorResponse xmlns=\"https://iam.amazonaws.com/doc/2010-05-08/\"><Error>")
        write(.text(error.status < 500 ? "Sender" : "Receiver"), as: "Type", to: &document)
        write(.text(error.code), as: "Code", to: &document)
        write(.text(error.message), as: "Message", to: &document)
        document.writeString("</Error><RequestId>\(requestID)</RequestId></ErrorResponse>")
        return document
    }

    private static func write(_ value: IAMValue, as name: String, to document: inout ByteBuffer) {
        document.writeString("<\(name)>")
        switch value {
        case .text(let text): XMLEscape.writeStrictly(text.utf8.span, to: &document)
        case .number(let number): document.writeString("\(number)")
        case .flag(let flag): document.writeString(flag ? "true" : "false")
        case .time(let seconds): document.writeString(S3Timestamp(seconds: Int64(seconds)).iso8601)
        case .list(let values): for value in values { write(value, as: "member", to: &document) }
        case .fields(let fields): for field in fields { write(field.value, as: field.name, to: &document) }
        case .map(let entries):
            for entry in entries {
                document.writeString("<entry>")
                write(.text(entry.name), as: "key", to: &document)
                write(entry.value, as: "value", to: &document)
                document.writeString("</entry>")
            }
        }
        document.writeString("</\(name)>")
    }
}
