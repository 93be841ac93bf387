import Authorization
import HTTP1Server
import MetadataState
import TextFormats

/// What a request names, checked.
extension S3Request {
    func bucketReference() throws(S3Error) -> BucketReference { try facts.bucketReference() }

    /// The address of the object, as the client reaches the service.
    var objectAddress: String {
        let authority = host.map { (facts.origin.isSecure ? "https://" : "http://") + $0 } ?? ""
        return authority + (isVirtualHosted ? "/" : "/\(bucket)/") + PathEscape.encode(key)
    }

    func objectKey() throws(S3Error) -> ObjectKey { try facts.objectKey() }

    /// The `partNumber` parameter, 1…10,000.
    func partNumber() throws(S3Error) -> UInt16? { query.contains("partNumber") ? try requiredPartNumber() : nil }

    func requiredPartNumber() throws(S3Error) -> UInt16 { try ClientRequest.partNumber(query.string("partNumber") ?? "") }

    /// Turns the engine's error into the request's answer.
    func answering<Value>(_ body: () throws(EngineError) -> Value) throws(S3Error) -> Value {
        do throws(EngineError) { return try body() } catch { throw S3Error(error, for: facts) }
    }

    func answering<Value>(
        _ body: () async throws(EngineError) -> Value
    ) async throws(S3Error) -> Value {
        do throws(EngineError) { return try await body() } catch { throw S3Error(error, for: facts) }
    }
}

/// The parameters that the listings share.
struct ListingParameters {
    static let keyCountMax = 1000

    var prefix: [UInt8]
    var delimiter: [UInt8]
    /// As asked, at most 1,000.
    var maxKeys: Int
    /// `encoding-type=url`.
    var encodesURL: Bool

    /// - Parameter limitName: `max-keys`, `max-uploads`.
    init(_ query: S3Query, limitName: String = "max-keys") throws(S3Error) {
        prefix = try Self.text("prefix", query)
        delimiter = try Self.text("delimiter", query)
        maxKeys = try Self.limit(limitName, query, max: Self.keyCountMax)
        encodesURL = try Self.encodesURL(query)
    }

    /// Absent: empty.
    /// - Throws: `InvalidArgument` for bytes that are not UTF-8: no key could begin with them, and no reply could echo them.
    static func text(_ name: String, _ query: S3Query) throws(S3Error) -> [UInt8] {
        guard let bytes = query.bytes(name) else { return [] }
        guard String(validating: bytes, as: UTF8.self) != nil else {
            throw .invalidArgument("\(name) is not valid UTF-8", name: name, value: String(decoding: bytes, as: UTF8.self))
        }
        return bytes
    }

    static func limit(_ name: String, _ query: S3Query, max limit: Int) throws(S3Error) -> Int {
        guard let text = query.string(name), !text.isEmpty else { return limit }
        guard text.utf8.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }), let value = Int32(text) else {
            throw .invalidArgument(
                Int(text) == nil
                    ? "Provided \(name) not an integer or within integer range"
                    : "Argument \(name) must be an integer between 0 and 2147483647", name: name, value: text)
        }
        return min(Int(value), limit)
    }

    static func encodesURL(_ query: S3Query) throws(S3Error) -> Bool {
        guard let text = query.string("encoding-type"), !text.isEmpty else { return false }
        guard ASCIICase.equal(text, "url") else {
            throw .invalidArgument("Invalid Encoding Method specified in Request", name: "encoding-type", value: text)
        }
        return true
    }
}

extension XMLWriter {
    /// A key, prefix or marker, in the encoding that the listing was asked for.
    mutating func element(_ name: StaticString, key: [UInt8], encodesURL: Bool) {
        open(name)
        self.key(key.span, encodesURL: encodesURL)
        close(name)
    }

    mutating func owner(_ owner: Owner, as name: StaticString = "Owner") {
        open(name)
        element("ID", owner.canonicalID)
        element("DisplayName", owner.displayName)
        close(name)
    }

    mutating func commonPrefixes(_ prefixes: [[UInt8]], encodesURL: Bool) {
        for prefix in prefixes {
            raw("<CommonPrefixes>")
            element("Prefix", key: prefix, encodesURL: encodesURL)
            raw("</CommonPrefixes>")
        }
    }
}

extension HTTPResponseHeaders {
    mutating func add(_ name: String, ifPresent value: String?) {
        if let value { add(name: name, value: value) }
    }

    static let xml: HTTPResponseHeaders = ["Content-Type": "application/xml"]
}
