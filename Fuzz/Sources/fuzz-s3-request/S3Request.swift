import Authorization
import Crypto
import HTTP1Server
import MetadataState
import NIOCore
import NIOEmbedded
import NIOHTTP1
import S3API
import SharedOperations
import TextFormats

/// The head of a request up to its admission. A client that has been seen takes a shorter way there, which must say what the long one says.
///
/// The first byte is `Choice`. The lines behind it are the target and the headers, `name:value`. They are signed here, as chance finds no
/// signature, in the header or in a presigned URL; then what `Damage` says is changed.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzS3Request(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    let input = UnsafeBufferPointer(start: data, count: count)
    guard count >= 4 else { return 0 }
    let choice = Choice(rawValue: input[0])
    var request = Head(choice, lines: input[4...])
    readHeaders(of: request)
    if choice.contains(.isSigned) {
        if choice.contains(.isPresigned) { request.presign() } else { request.sign(choice) }
        let verifier = SignatureVerifier(region: Signer.region, credentials: Signer.credentials)
        // What is known of the client afterwards is the same whether it was right or not.
        let signed = judgement(of: request, by: verifier)
        precondition(signed.error != "SignatureDoesNotMatch", "what is signed has the right signature")
        request.damage(place: Int(input[1]) << 8 | Int(input[2]), byte: input[3])
        compare(request, known: verifier)
    } else {
        compare(request, known: SignatureVerifier(region: Signer.region, credentials: Signer.credentials))
    }
    return 0
}

/// The headers that the HTTP server reads before admission, and operations after it.
private func readHeaders(of request: Head) {
    let headers = request.headers
    HeadFieldsCheck.read(HTTPRequestHead(version: .http1_1, method: request.method, uri: request.target, headers: headers))
    _ = (
        try? StoredAttributes(headers), try? WriteConditions(writeHeaders: headers),
        try? WriteConditions(deleteHeaders: headers)
    )
    for source in headers["x-amz-copy-source"] { _ = try? CopySource(header: source) }
    InternalParsers.read(headers)
}

private struct Choice: OptionSet {
    let rawValue: UInt8
    static let isSigned = Choice(rawValue: 1)
    static let isPresigned = Choice(rawValue: 2)
    static let hasPayloadHash = Choice(rawValue: 4)
    static let leavesHeaderOut = Choice(rawValue: 8)
    static let isVirtualHosted = Choice(rawValue: 16)

    var method: HTTPMethod { [.GET, .PUT, .HEAD, .POST, .DELETE, .GET, .GET, .PUT][Int(rawValue >> 5)] }
}

/// What is found out about a request.
private struct Judgement: Equatable {
    var operation: RoutedOperation?
    var bucket: String?
    var key: [UInt8]?
    var accessKey: String?
    var conditions: ReadConditions?
    var range: String?
    var wantsChecksum = false
    var error: String?
}

private func configuration(_ request: Head) -> S3ServiceConfiguration {
    var configuration = S3ServiceConfiguration(
        region: Signer.region, credentials: Signer.credentials, clock: { Signer.nowMilliseconds })
    if request.isVirtualHosted { configuration.domains = S3Domains(["localhost"]) }
    return configuration
}

private func judgement(of request: Head, by verifier: SignatureVerifier) -> Judgement {
    var operation: RoutedOperation?
    do throws(S3Error) {
        let admitted = try AdmittedRequest(
            request.whole, requestID: "", configuration: configuration(request), verifier: verifier, operation: &operation
        ).request
        return Judgement(
            operation: operation, bucket: admitted.bucket, key: admitted.key, accessKey: admitted.identity.accessKey,
            conditions: ReadConditions(admitted.headers), range: admitted.headers.first(name: "range"),
            wantsChecksum: admitted.headers.first(name: "x-amz-checksum-mode")?.uppercased() == "ENABLED")
    } catch { return Judgement(operation: operation, error: error.code) }
}

private func compare(_ request: Head, known: SignatureVerifier) {
    let unknown = SignatureVerifier(region: Signer.region, credentials: Signer.credentials)
    precondition(
        judgement(of: request, by: unknown) == judgement(of: request, by: known),
        "a client that was seen is judged as one that was not")
}

private enum Signer {
    static let region = "us-east-1"
    static let accessKey = "key"
    static let timestamp = "20130524T000000Z"
    static let nowMilliseconds: UInt64 = 1_369_353_600_000
    static let credentials = S3CredentialStore([
        S3Credential(accessKey: accessKey, secretKey: "secret", owner: Owner(canonicalID: "id", displayName: "name"))
    ])
    static let scope = SigningScope(accessKey: accessKey, date: "20130524", region: region)
    static let key = SigningKey(secretKey: "secret", scope: scope)
    static let loop = EmbeddedEventLoop()
}

private struct Head {
    let method: HTTPMethod
    let isVirtualHosted: Bool
    var target: String
    var headers: HTTPHeaders

    /// - Parameter lines: target and headers; what signing adds is left out of them.
    init(_ choice: Choice, lines: Slice<UnsafeBufferPointer<UInt8>>) {
        method = choice.method
        isVirtualHosted = choice.contains(.isVirtualHosted)
        let lines = lines.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        target = lines[0]
        headers = HTTPHeaders()
        let isSigned = choice.contains(.isSigned)
        for line in lines.dropFirst().prefix(60) {
            let parts = line.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 1, omittingEmptySubsequences: false).map {
                String(Substring($0))
            }
            guard parts.count == 2, !parts[0].isEmpty, parts[0].utf8.allSatisfy(Self.isToken) else { continue }
            let name = parts[0].lowercased()
            if isSigned, ["authorization", "x-amz-date", "x-amz-content-sha256", "host"].contains(name) { continue }
            headers.add(name: parts[0], value: parts[1])
        }
        if isSigned { headers.add(name: "Host", value: isVirtualHosted ? "bucket.localhost" : "localhost") }
    }

    var whole: HTTPRequest {
        HTTPRequest(
            method: method, target: target, headers: headers, body: .collected(ByteBuffer()), remoteAddress: nil,
            isSecure: false,
            eventLoop: Signer.loop)
    }

    private static func isToken(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: "!#$%&'*+-.^_`|~".utf8.contains(byte)
        }
    }

    mutating func sign(_ choice: Choice) {
        let payload = choice.contains(.hasPayloadHash) ? StringToSign.emptyHash : "UNSIGNED-PAYLOAD"
        headers.add(name: "x-amz-date", value: Signer.timestamp)
        headers.add(name: "x-amz-content-sha256", value: payload)
        var names = Set(headers.map { $0.name.lowercased() }).sorted()
        if choice.contains(.leavesHeaderOut) { names.removeFirst() }
        guard let signature = signature(names, payload: payload) else { return }
        headers.add(
            name: "Authorization",
            value: "AWS4-HMAC-SHA256 Credential=\(Signer.accessKey)/\(Signer.scope.text),"
                + "SignedHeaders=\(names.joined(separator: ";")),Signature=\(signature)")
    }

    mutating func presign() {
        let names = Set(headers.map { $0.name.lowercased() }).sorted()
        var list: [UInt8] = []
        PathEscape.append(names.joined(separator: ";").utf8, keepingSlashes: false, to: &list)
        target +=
            (target.utf8.contains(UInt8(ascii: "?")) ? "&" : "?") + "X-Amz-Algorithm=AWS4-HMAC-SHA256"
            + "&X-Amz-Credential=\(Signer.accessKey)/\(Signer.scope.text)&X-Amz-Date=\(Signer.timestamp)&X-Amz-Expires=60"
            + "&X-Amz-SignedHeaders=\(String(decoding: list, as: UTF8.self))"
        guard let signature = signature(names, payload: "UNSIGNED-PAYLOAD") else { return }
        target += "&X-Amz-Signature=\(signature)"
    }

    /// - Returns: nil where the target is none.
    private func signature(_ names: [String], payload: String) -> String? {
        guard let parsed = try? S3Target(parsing: target) else { return nil }
        let canonical = CanonicalRequest(
            method: method, path: .encoded(parsed.path), query: parsed.query, headers: SignedHeaders(names: names, in: headers),
            payloadHash: payload)
        let text = StringToSign.request(canonicalRequest: canonical.bytes, timestamp: Signer.timestamp, scope: Signer.scope)
        return String(decoding: Hexadecimal.encode(Signer.key.sign(text)), as: UTF8.self)
    }

    /// Puts the byte in one place of the target or of a header's value; 0 changes nothing, and 1 repeats the header.
    mutating func damage(place: Int, byte: UInt8) {
        guard byte > 0 else { return }
        let position = place & 0x3FF
        func damaged(_ text: String) -> String {
            var bytes = Array(text.utf8)
            guard position < bytes.count else { return text }
            bytes[position] = byte
            return String(decoding: bytes, as: UTF8.self)
        }
        let index = place >> 10
        if index == 0 || headers.isEmpty {
            target = damaged(target)
            return
        }
        var fields = headers.map { ($0.name, $0.value) }
        let chosen = fields.count - 1 - index % fields.count
        if byte == 1 { fields.append(fields[chosen]) } else { fields[chosen].1 = damaged(fields[chosen].1) }
        headers = HTTPHeaders(fields)
    }
}
