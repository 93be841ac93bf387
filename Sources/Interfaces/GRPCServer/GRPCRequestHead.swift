package import NIOCore
package import NIOHPACK

/// What the headers of a call say, as far as the server must know.
package struct GRPCRequestHead {
    package private(set) var path = ""
    package private(set) var timeout: TimeAmount?
    /// The cluster that the call is meant for.
    private(set) var cluster: String?

    /// Why the headers begin no call.
    package enum Refusal: Error, Equatable {
        /// Not gRPC: only a status of HTTP says it.
        case http(status: String)
        case grpc(GRPCStatus)
    }

    package init(_ headers: HPACKHeaders) throws(Refusal) {
        var isPOST = false
        var isGRPC = false
        for (name, value, _) in headers {
            switch name.utf8.count {
            case 5 where name == ":path": path = value
            case 7 where name == ":method": isPOST = value == "POST"
            case 12 where name == "content-type": isGRPC = Self.isGRPC(value)
            case 12 where name == "grpc-timeout":
                guard let timeout = Self.timeout(value) else {
                    throw .grpc(GRPCStatus(.internal, "grpc-timeout must be 1 to 8 digits and a unit."))
                }
                self.timeout = timeout
            case 19 where name == "x-rustfs-cluster-id": cluster = value
            default: break
            }
        }
        guard isPOST else { throw .http(status: "405") }
        guard isGRPC else { throw .http(status: "415") }
    }

    /// `application/grpc`, also with the format of the messages and with parameters. There is no other format than protobuf's.
    static func isGRPC(_ contentType: String) -> Bool {
        let type = "application/grpc"
        if contentType == type { return true }
        guard contentType.hasPrefix(type) else { return false }
        let rest = contentType.dropFirst(type.count)
        return rest.hasPrefix(";") || rest == "+proto" || rest.hasPrefix("+proto;")
    }

    /// 1 to 8 digits and a unit.
    static func timeout(_ text: String) -> TimeAmount? {
        let digits = text.utf8.dropLast()
        guard (1...8).contains(digits.count), let unit = text.utf8.last else { return nil }
        var number: Int64 = 0
        for digit in digits {
            guard (0x30...0x39).contains(digit) else { return nil }
            number = number * 10 + Int64(digit - 0x30)
        }
        // 99,999,999 hours are 11,000 years, and do not fit: 292 are enough.
        switch unit {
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
