import Glibc
package import NIOCore

/// What the headers of a call say.
package struct GRPCRequestHead {
    /// Why the headers begin no call.
    package enum Refusal {
        case notPOST, notGRPC, badTimeout
    }

    package var headers = GRPCHeaders()
    package var timeout: TimeAmount?
    package var fieldCount = 0
    package var refusal: Refusal?
}

/// Reads the headers of a connection's calls, and checks them (RFC 9113, sections 8.2 and 8.3).
///
/// A client sends nearly the same headers with each call, in the same order. So each is compared with that of the call before, and
/// only one that differs is checked and becomes a new string.
package struct GRPCHeaderReader {
    private struct Seen: OptionSet {
        let rawValue: UInt16

        static let method = Seen(rawValue: 1 << 0)
        static let scheme = Seen(rawValue: 1 << 1)
        static let path = Seen(rawValue: 1 << 2)
        static let authority = Seen(rawValue: 1 << 3)
        static let regularField = Seen(rawValue: 1 << 4)
        static let authorization = Seen(rawValue: 1 << 5)
        static let securityToken = Seen(rawValue: 1 << 6)
        static let post = Seen(rawValue: 1 << 7)
        static let grpc = Seen(rawValue: 1 << 8)
        static let malformed = Seen(rawValue: 1 << 9)
    }

    /// A client uses few methods, and their names are short.
    private static let pathCountMax = 8
    private static let pathByteCountMax = 128

    // Of the call that is being read.
    private var head = GRPCRequestHead()
    private var seen: Seen = []
    private var otherCount = 0

    // Of earlier calls.
    private var paths: [String] = []
    private var others: [GRPCHeaders.Field] = []
    private var authorization = ""
    private var securityToken = ""
    /// Nil once one of the two has changed.
    private var credentials: GRPCCredentials?

    package init() {}

    /// Forgets the headers of a call that the library has given up halfway.
    package mutating func begin() {
        if head.fieldCount > 0 { _ = finish() }
    }

    package mutating func add(name: Span<UInt8>, value: Span<UInt8>) {
        head.fieldCount += 1
        guard !name.isEmpty, name[0] == UInt8(ascii: ":") else { return addRegular(name: name, value: value) }
        let kind: Seen =
            switch name.count {
            case 5 where name.equals(":path"): .path
            case 7 where name.equals(":method"): .method
            case 7 where name.equals(":scheme"): .scheme
            case 10 where name.equals(":authority"): .authority
            default: .malformed
            }
        seen.formUnion(seen.isDisjoint(with: [kind, .regularField]) ? kind : .malformed)
        if kind == .method, value.equals("POST") { seen.formUnion(.post) }
        if kind == .path { head.headers.path = path(value) } else { addOther(name: name, value: value) }
    }

    /// Ends the headers of a call.
    /// - Returns: nil if they break the rules of HTTP/2.
    package mutating func finish() -> GRPCRequestHead? {
        var head = exchange(&self.head, with: GRPCRequestHead())
        let seen = exchange(&self.seen, with: [])
        if otherCount < others.count { others.removeLast(others.count - otherCount) }
        otherCount = 0
        guard seen.isSuperset(of: [.method, .scheme]), !head.headers.path.isEmpty, !seen.contains(.malformed) else {
            return nil
        }
        head.headers.others = others
        if seen.contains(.authorization) {
            let hasToken = seen.contains(.securityToken)
            if credentials == nil || hasToken != (credentials?.securityToken != nil) {
                credentials = GRPCCredentials(authorization: authorization, securityToken: hasToken ? securityToken : nil)
            }
            head.headers.credentials = credentials
        }
        if !seen.contains(.post) { head.refusal = .notPOST } else if !seen.contains(.grpc) { head.refusal = .notGRPC }
        return head
    }

    /// If a header comes twice, the first counts.
    private mutating func addRegular(name: Span<UInt8>, value: Span<UInt8>) {
        seen.formUnion(.regularField)
        switch name.count {
        case 10 where name.equals("user-agent") && head.headers.userAgent == nil:
            head.headers.userAgent = addOther(name: name, value: value)
        case 12 where name.equals("content-type"):
            if Self.isGRPC(value) { seen.formUnion(.grpc) }
            addOther(name: name, value: value)
        case 12 where name.equals("grpc-timeout") && head.timeout == nil:
            head.timeout = Self.timeout(value)
            if head.timeout == nil { head.refusal = .badTimeout }
        case 13 where name.equals("authorization") && !seen.contains(.authorization):
            seen.formUnion(.authorization)
            if !value.equals(secret: authorization) { (authorization, credentials) = (text(value), nil) }
        case 13 where name.equals("x-rustfs-call") && head.headers.sessionCall == nil: head.headers.sessionCall = text(value)
        case 16 where name.equals("x-rustfs-session") && head.headers.session == nil:
            head.headers.session = addOther(name: name, value: value)
        case 16 where name.equals("x-rustfs-attempt") && head.headers.attempt == nil: head.headers.attempt = text(value)
        case 19 where name.equals("x-rustfs-request-id") && head.headers.requestID == nil: head.headers.requestID = text(value)
        case 19 where name.equals("x-rustfs-cluster-id") && head.headers.clusterID == nil:
            head.headers.clusterID = addOther(name: name, value: value)
        case 20 where name.equals("x-amz-security-token") && !seen.contains(.securityToken):
            seen.formUnion(.securityToken)
            if !value.equals(secret: securityToken) { (securityToken, credentials) = (text(value), nil) }
        default: addOther(name: name, value: value)
        }
    }

    @discardableResult
    private mutating func addOther(name: Span<UInt8>, value: Span<UInt8>) -> String {
        if otherCount == others.count || !name.equals(text: others[otherCount].name)
            || !value.equals(text: others[otherCount].value)
        {
            guard Self.isAllowed(name: name, value: value) else {
                seen.formUnion(.malformed)
                return ""
            }
            let field = GRPCHeaders.Field(name: name.text, value: value.text)
            if otherCount == others.count { others.append(field) } else { others[otherCount] = field }
        }
        otherCount += 1
        return others[otherCount - 1].value
    }

    private mutating func path(_ value: Span<UInt8>) -> String {
        for place in paths.indices where value.equals(text: paths[place]) { return paths[place] }
        let path = text(value)
        if value.count <= Self.pathByteCountMax {
            if paths.count == Self.pathCountMax { paths.removeFirst() }
            paths.append(path)
        }
        return path
    }

    /// A malformed value becomes empty, so that no later call can match it.
    private mutating func text(_ value: Span<UInt8>) -> String {
        if Self.isAllowed(value: value) { return value.text }
        seen.formUnion(.malformed)
        return ""
    }

    // MARK: Syntax

    private static func isAllowed(name: Span<UInt8>, value: Span<UInt8>) -> Bool {
        for place in name.indices {
            switch name[place] {
            case UInt8(ascii: ":"): if place > 0 { return false }
            case ...0x20, UInt8(ascii: "A")...UInt8(ascii: "Z"), 0x7F...: return false
            default: break
            }
        }
        let isOfHTTP1 =
            name.equals("connection") || name.equals("keep-alive") || name.equals("proxy-connection")
            || name.equals("transfer-encoding") || name.equals("upgrade") || name.equals("te") && !value.equals("trailers")
        return !name.isEmpty && !isOfHTTP1 && isAllowed(value: value)
    }

    private static func isAllowed(value: Span<UInt8>) -> Bool {
        for place in value.indices where value[place] == 0 || value[place] == 0x0A || value[place] == 0x0D { return false }
        return true
    }

    /// `application/grpc`, also with the format of the messages and with parameters. There is no other format than protobuf's.
    private static func isGRPC(_ contentType: Span<UInt8>) -> Bool {
        var count = 0
        while count < contentType.count, contentType[count] != UInt8(ascii: ";") { count += 1 }
        let type = contentType.extracting(first: count)
        return type.equals("application/grpc") || type.equals("application/grpc+proto")
    }

    /// 1 to 8 digits and a unit.
    private static func timeout(_ text: Span<UInt8>) -> TimeAmount? {
        guard (2...9).contains(text.count) else { return nil }
        var number: Int64 = 0
        for place in 0..<text.count - 1 {
            guard (0x30...0x39).contains(text[place]) else { return nil }
            number = number * 10 + Int64(text[place] - 0x30)
        }
        // 99,999,999 hours are 11,000 years, and do not fit: 292 are enough.
        switch text[text.count - 1] {
        case UInt8(ascii: "H"): return .hours(min(number, 2_000_000))
        case UInt8(ascii: "M"): return .minutes(number)
        case UInt8(ascii: "S"): return .seconds(number)
        case UInt8(ascii: "m"): return .milliseconds(number)
        case UInt8(ascii: "u"): return .microseconds(number)
        case UInt8(ascii: "n"): return .nanoseconds(number)
        default: return nil
        }
    }
}

// No pointer leaves its closure, and both sides have the same length before they are compared.
extension Span<UInt8> {
    fileprivate var text: String { unsafe withUnsafeBufferPointer { unsafe String(decoding: $0, as: UTF8.self) } }

    @inline(__always)
    fileprivate func equals(_ text: StaticString) -> Bool {
        unsafe count == text.utf8CodeUnitCount && equals(bytesAt: text.utf8Start)
    }

    fileprivate func equals(text: String) -> Bool {
        var text = text
        return text.withUTF8 { unsafe count == $0.count && equals(bytesAt: $0.baseAddress) }
    }

    @inline(__always)
    private func equals(bytesAt other: UnsafePointer<UInt8>?) -> Bool {
        unsafe withUnsafeBufferPointer { own in
            guard let start = own.baseAddress, let other = unsafe other else { return true }
            return unsafe memcmp(start, other, own.count) == 0
        }
    }

    /// Takes the same time however much is equal, because a proxy sends the calls of many callers over one connection.
    @inline(never)
    fileprivate func equals(secret: String) -> Bool {
        var secret = secret
        return secret.withUTF8 { other in
            guard count == other.count else { return false }
            var difference: UInt8 = 0
            for place in indices { unsafe difference |= self[unchecked: place] ^ other[place] }
            return difference == 0
        }
    }
}
