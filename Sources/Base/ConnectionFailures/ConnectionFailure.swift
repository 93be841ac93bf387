import Glibc
import NIOCore
import NIOPosix

/// An error of a socket or of TLS in an operator's terms. The libraries' own texts name system calls and lines of their sources.
package enum ConnectionFailure: Equatable, Sendable, CustomStringConvertible {
    case refused
    /// With the system's reason.
    case unreachable(String)
    case closed
    case notTLS
    case untrustedCertificate
    case certificateOfAnotherHost
    /// The other side wants a certificate, and has got none that it accepts.
    case ourCertificateRefused
    /// Any other failure of TLS, with BoringSSL's reason.
    case tls(String)
    case system(String)

    /// Nil: the error is not one of a connection.
    package init?(_ error: any Error) {
        if let attempts = error as? NIOConnectionError {
            guard let first = attempts.connectionErrors.first?.error else { return nil }
            self.init(first)
        } else if let code = (error as? IOError)?.errnoCode {
            self.init(errno: code)
        } else if let error = error as? ChannelError, [.ioOnClosedChannel, .alreadyClosed, .eof].contains(error) {
            self = .closed
        } else {
            self.init(tlsError: "\(error)")
        }
    }

    private init(errno code: Int32) {
        // The text is a constant of the C library.
        let reason = unsafe String(cString: strerror(code)).lowercased()
        switch code {
        case ECONNREFUSED: self = .refused
        case ECONNRESET, ECONNABORTED, EPIPE, ENOTCONN: self = .closed
        case ENETUNREACH, EHOSTUNREACH, EHOSTDOWN, ENETDOWN, EADDRNOTAVAIL, EAFNOSUPPORT, ETIMEDOUT: self = .unreachable(reason)
        default: self = .system(reason)
        }
    }

    /// NIOSSL gives BoringSSL's errors no codes, so they are told apart by their texts.
    private init?(tlsError text: String) {
        if let reason = text.firstMatch(of: /OPENSSL_internal:(\w+)/)?.output.1 {
            switch reason {
            case "WRONG_VERSION_NUMBER", "HTTP_REQUEST": self = .notTLS
            case "CERTIFICATE_VERIFY_FAILED": self = .untrustedCertificate
            case _ where reason.contains("ALERT") && (reason.contains("CERTIFICATE") || reason.hasSuffix("UNKNOWN_CA")):
                self = .ourCertificateRefused
            case "TLSV1_ALERT_PROTOCOL_VERSION", "UNSUPPORTED_PROTOCOL":
                self = .tls("the two sides have no TLS version in common")
            case "SSLV3_ALERT_HANDSHAKE_FAILURE", "HANDSHAKE_FAILURE_ON_CLIENT_HELLO":
                self = .tls("it requires a different cipher, a different host name or a client certificate")
            default: self = .tls(reason.lowercased().replacing("_", with: " "))
            }
        } else if text.contains("failedToValidateHostname") || text.contains("unableToValidateCertificate") {
            self = .certificateOfAnotherHost
        } else if text.contains("EOF during handshake") {
            self = .tls("the connection was closed during the handshake")
        } else if text == "uncleanShutdown" {
            self = .closed
        } else {
            return nil
        }
    }

    /// To be read after the address of the other side.
    package var description: String {
        switch self {
        case .refused: "it cannot be reached: connection refused"
        case .unreachable(let reason): "it cannot be reached: \(reason)"
        case .closed: "the connection was closed"
        case .notTLS: "it does not speak TLS"
        case .untrustedCertificate: "its certificate is not trusted: it has expired, or its certificate authority is unknown"
        case .certificateOfAnotherHost: "its certificate is for another host name or address"
        case .ourCertificateRefused: "it requires a trusted client certificate, and none was presented"
        case .tls(let reason): "TLS failed: \(reason)"
        case .system(let reason): "the connection failed: \(reason)"
        }
    }
}
