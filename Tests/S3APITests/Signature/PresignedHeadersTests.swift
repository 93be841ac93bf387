import Authorization
import NIOHTTP1
import S3API
import Testing

@Suite("Headers in the query of a presigned URL")
struct PresignedHeadersTests {
    private func merged(_ query: String, _ headers: HTTPHeaders = [:]) throws -> HTTPHeaders {
        try PresignedHeaders.merged(headers, with: S3Target(parsing: "/bucket/key?" + query).query)
    }

    @Test("They mean the same as headers, but for those of the signature")
    func meaning() throws {
        let headers = try merged(
            "X-Amz-Signature=a&X-Amz-Date=b&X-Amz-Content-Sha256=c&X-Amz-Meta-Name=x%20y%20&x-amz-acl=private&content-type=t",
            ["Host": "h"])
        #expect(headers.map { $0.name } == ["Host", "x-amz-meta-name", "x-amz-acl"])
        #expect(headers.first(name: "x-amz-meta-name") == "x y")
    }

    @Test("Without a signature in the query they mean nothing")
    func unsigned() throws {
        #expect(try merged("x-amz-meta-a=b", ["Host": "h"]).map { $0.name } == ["Host"])
    }

    @Test(
        "A contradiction and what cannot be a header are refused",
        arguments: [
            "x-amz-meta-a=c", "x-amz-meta-a=b&X-Amz-Meta-A=b", "x-amz-meta-b=a%0D%0Ab:c", "x-amz-meta-b=%00",
            "x-amz-meta-b=%FF", "x-amz-meta-b%0A=a", "x-amz-meta-b%20=a", "x-amz-meta-b%3A=a",
        ])
    func refused(_ query: String) throws {
        #expect(try merged("X-Amz-Signature=a&x-amz-meta-a=b", ["X-Amz-Meta-A": "b"]).count == 1)
        let error = #expect(throws: S3Error.self) { try merged("X-Amz-Signature=a&" + query, ["X-Amz-Meta-A": "b"]) }
        #expect(error?.code == "InvalidArgument")
    }
}
