import Addresses
import Authorization
import IAM
import MetadataState
import ReplicaCore
import S3API
import TextFormats

/// The input as each short text that a client, an operator or an outside store supplies.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzText(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    let input = Array(UnsafeBufferPointer(start: data, count: count))
    let text = String(decoding: input, as: UTF8.self)
    checkEncodings(input)
    checkTimes(text)
    checkTokens(text, input)
    checkOutsideKeys(text)
    checkMandates(text)
    _ = (try? NetworkAddress(parsing: text, emptyHost: "localhost"), try? OutboundPolicy.Host(text), try? ProxyURL(text))
    _ = (try? ServiceURL(text), try? ServiceURL(s3Endpoint: text))
    return 0
}

private func checkEncodings(_ input: [UInt8]) {
    _ = (Base64.decode(input), Base64URL.decode(input[...]), Hexadecimal.decode(input.span), HeaderText.value(input))
    precondition(Base64.decode(Base64.encode(input).utf8) == input, "Base64 keeps every byte")
    _ = String(decoding: input, as: UTF8.self).withoutSurroundingSpace
    do throws(MalformedJSON) { _ = try JSONReader.read(input) } catch {
        if case .syntax(let byte) = error { _ = JSONReader.explainSyntaxError(atByte: byte, of: input) }
    }
}

private func checkTimes(_ text: String) {
    _ = (WrittenDuration.milliseconds(text), WrittenTime.lacksZone(text), Moment(text)?.text)
    _ = (S3Timestamp(basicISO8601: text), S3Timestamp(httpDate: text))
}

/// What travels in Base64 is encoded here, so that mutations reach the content.
private func checkTokens(_ text: String, _ input: [UInt8]) {
    if let id = ObjectVersionID(text: text) { precondition(ObjectVersionID(text: id.text) == id, "a version id changes") }
    _ = (UploadID(text: text), JoinSecret(parsing: text), try? Session.decode(input))
    _ = (try? ContinuationToken.decode(Base64URL.encode(input)), try? FormPolicy(base64: Base64.encode(input)))
    let parts = input.split(separator: UInt8(ascii: "\n")).map { Base64URL.encode(Array($0)) }
    guard let token = try? IDToken(parts.joined(separator: ".")) else { return }
    _ = (token.claims.time("exp"), token.claims.texts("aud"))
}

private func checkOutsideKeys(_ key: String) {
    if let mandate = Mandate(key: key) { precondition(Mandate(key: mandate.key) == mandate, "a mandate changes") }
    guard let lineage = OutsideID(key.prefix(32)) else { return }
    let readings = [
        OutsideCopy.parse(key, store: "") != nil, OutsideClaim(key: key, in: lineage) != nil,
        HorizonKey(key: key, in: lineage) != nil,
    ]
    precondition(readings.count { $0 } <= 1, "a key has one meaning")
}

/// Each line is a key. The store never suspends, so the task ends before this function returns.
private func checkMandates(_ listing: String) {
    Task.immediate {
        let router = BodyRouter(keys: listing.split(separator: "\n").map { String($0) })
        _ = await router.exchangeMandates(nil, family: "1")
    }
}
