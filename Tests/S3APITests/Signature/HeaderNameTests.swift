import NIOHTTP1
import S3API
import Testing

@Suite("Names of headers")
struct HeaderNameTests {
    @Test("Each signed header is found, in whatever order the signature names them")
    func order() {
        let names = ["x-b", "host", "zz", "x-a", "a", "x-amz-date", "x-c", "missing"]
        let headers = HTTPHeaders(names.dropLast().sorted().map { ($0.uppercased(), "of \($0)") } + [("x-amz-acl", "")])
        let signed = SignedHeaders(names: names, in: headers)
        let canonical = CanonicalRequest(
            method: .GET, path: .asSent([0x2F]), query: S3Query(), headers: signed, payloadHash: "h")
        let lines = names.dropLast().map { "\($0):of \($0)\n" }.joined()
        #expect(
            String(decoding: canonical.bytes, as: UTF8.self)
                == "GET\n/\n\n\(lines)missing:\n\n\(names.joined(separator: ";"))\nh")
        #expect(signed.unsigned == ["x-amz-acl"])
    }
}
