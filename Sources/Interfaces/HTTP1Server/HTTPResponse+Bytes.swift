import NIOCore
import NIOHTTP1
import TextFormats

/// How the end of a response's body is found.
enum HTTPResponseFraming: Equatable {
    case none
    case length(UInt64)
    case chunked
    /// By the connection's end, for clients of HTTP/1.0.
    case close
}

/// What the response's `Connection` header says.
enum HTTPConnectionOption {
    case unsaid
    case keepAlive
    case close
}

extension HTTPResponseStatus {
    /// RFC 9112, section 6.3: responses that end with their head, whatever it says.
    var allowsBody: Bool {
        switch self {
        case .noContent, .notModified: false
        default: code >= 200 && code != 204 && code != 304
        }
    }
}

extension ByteBuffer {
    /// Writes the head of a response, with the headers that are the server's to say: `Date`, the length or
    /// transfer coding, `Connection`.
    mutating func write(
        headOf response: HTTPResponse, framing: HTTPResponseFraming, isHead: Bool, connection: HTTPConnectionOption,
        date: String
    ) {
        let (status, lines) = (response.status, response.headers.lines)
        // More than the status line and the server's own headers take.
        let byteCountMax = 160 + status.reasonPhrase.utf8.count + lines.count
        writeText(byteCountMax: byteCountMax) { text in
            if case .ok = status {
                text.append("HTTP/1.1 200 OK\r\n")
            } else {
                text.append("HTTP/1.1 ")
                text.append(UInt64(status.code))
                text.append(" ")
                text.append(fieldText: status.reasonPhrase)
                text.append("\r\n")
            }
            unsafe lines.withUnsafeBufferPointer { unsafe text.append(copying: $0) }
            text.append("Date: ")
            text.append(fieldText: date)
            text.append("\r\n")
            switch framing {
            case .none:
                if !isHead, status.allowsBody { text.append("Content-Length: 0\r\n") }
            case .length(let byteCount):
                if status.allowsBody || status == .notModified {
                    text.append("Content-Length: ")
                    text.append(byteCount)
                    text.append("\r\n")
                }
            case .chunked:
                if status.allowsBody { text.append("Transfer-Encoding: chunked\r\n") }
            case .close:
                break
            }
            switch connection {
            case .unsaid: break
            case .keepAlive: text.append("Connection: keep-alive\r\n")
            case .close: text.append("Connection: close\r\n")
            }
            text.append("\r\n")
        }
    }

    /// Writes a chunk of a body (RFC 9112, section 7.1). An empty one would end it.
    mutating func write(chunk bytes: ByteBuffer) {
        precondition(bytes.readableBytes > 0, "the last chunk is written by itself")
        writeString(String(bytes.readableBytes, radix: 16))
        writeStaticString("\r\n")
        writeImmutableBuffer(bytes)
        writeStaticString("\r\n")
    }
}
