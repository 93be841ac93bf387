package import Authorization
import Checksum
package import MetadataState
import TextFormats

/// What the headers `x-rustfs-session` and `x-rustfs-call` say (docs/reference/coordination.md).
package struct SessionCall {
    private let id: SipHash128.Key
    private let ticket: UInt64
    private let slot: UInt64
    private let sequence: UInt64

    package init(session: String, call: String) throws(S3Error) {
        let (session, call) = (session.utf8.span, call.utf8.span)
        guard session.count > 33, session[32] == UInt8(ascii: "."),
            let high = Self.number(session.extracting(0..<16), radix: 16),
            let low = Self.number(session.extracting(16..<32), radix: 16),
            let ticket = Self.number(session.extracting(33...), radix: 10), ticket != 0
        else { throw .invalid("x-rustfs-session must be 32 hexadecimal digits, a dot, and a ticket from GetFeatures") }
        guard let dot = call.indices.first(where: { call[$0] == UInt8(ascii: ".") }),
            let slot = Self.number(call.extracting(0..<dot), radix: 10),
            let sequence = Self.number(call.extracting(dot + 1..<call.count), radix: 10)
        else { throw .invalid("x-rustfs-call must be a slot's number, a dot, and a sequence number") }
        (id, self.ticket, self.slot, self.sequence) = (SipHash128.Key(k0: high, k1: low), ticket, slot, sequence)
    }

    /// The slot's name is a hash that includes the caller, so whoever else learns a session's id gets slots of their own. Members
    /// of different releases must agree on it, since a retry may reach any of them.
    /// - Parameter reads: the buckets and keys that the call reads. A retry is authorized for those that it names, so one that names
    ///   others must not find the first attempt's results.
    package func attempt(number: UInt64, account: String, actor: String, user: String, reads: [String] = []) -> RequestAttempt {
        var hash = SipHash128(key: id)
        hash.add(slot)
        hash.add(account)
        hash.add(actor)
        for name in reads { hash.add(name) }
        let name = hash.value
        let token = IdempotencyToken(high: UInt64(name >> 64), low: UInt64(truncatingIfNeeded: name), parameters: sequence)
        return RequestAttempt(token, number: number, account: account, user: user, ticket: ticket)
    }

    private static func number(_ digits: Span<UInt8>, radix: UInt64) -> UInt64? {
        var number: UInt64 = 0
        for place in digits.indices {
            guard let digit = Hexadecimal.value(of: digits[place]).map(UInt64.init), digit < radix,
                number <= (UInt64.max - digit) / radix
            else { return nil }
            number = number * radix + digit
        }
        return digits.isEmpty ? nil : number
    }
}

extension SipHash128 {
    fileprivate mutating func add(_ number: UInt64) { unsafe withUnsafeBytes(of: number.littleEndian) { unsafe update($0) } }

    fileprivate mutating func add(_ text: String) {
        add(UInt64(text.utf8.count))
        unsafe text.utf8.span.withUnsafeBytes { unsafe update($0) }
    }
}

extension RPCCommitRequest {
    var namesRead: [String] {
        var names: [String] = []
        for operation in operations { if case .get(let get)? = operation.operation { names += [get.bucket, get.key] } }
        return names
    }
}
