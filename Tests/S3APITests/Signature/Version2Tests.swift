import Authorization
import Crypto
import NIOHTTP1
import S3API
import Testing
import TextFormats

@Suite("Signature Version 2")
struct Version2Tests {
    private static let domains = S3Domains(["s3.amazonaws.com"])

    private func verify(
        _ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders, at date: String = "Tue, 27 Mar 2007 19:36:42 GMT",
        acceptsVersion2: Bool = true
    ) throws -> S3Error? {
        let verifier = SignatureVerifier(
            region: "us-east-1", credentials: TestSigner.credentials, acceptsVersion2: acceptsVersion2)
        let now = try #require(S3Timestamp(httpDate: date))
        return errorThrown { () throws(S3Error) in
            try verifier.verify(
                method: method, target: S3Target(parsing: target, host: headers.first(name: "host"), domains: Self.domains),
                headers: headers, nowMilliseconds: UInt64(now.seconds) * 1000)
        }
    }

    /// The target with the parameters of a presigned URL appended; the text to sign is written by the test.
    private func presigned(_ target: String, expires: Int = 1_175_139_620, _ text: String) -> String {
        let key = SymmetricKey(data: Array(TestSigner.secretKey.utf8))
        let signature = Base64.encode(Array(HMAC<Insecure.SHA1>.authenticationCode(for: Array(text.utf8), using: key)))
            .split(separator: "+", omittingEmptySubsequences: false).joined(separator: "%2B")
        return target + (target.contains("?") ? "&" : "?")
            + "AWSAccessKeyId=\(TestSigner.accessKey)&Expires=\(expires)&Signature=\(signature)"
    }

    @Test(
        "The examples of the developer guide are right",
        arguments: [
            (.GET, "/photos/puppy.jpg", ["Date": "Tue, 27 Mar 2007 19:36:42 +0000"], "bWq2s1WEIj+Ydj0vQ697zp+IXMU="),
            (
                .PUT, "/photos/puppy.jpg", ["Date": "Tue, 27 Mar 2007 21:15:45 +0000", "Content-Type": "image/jpeg"],
                "MyyxeRY7whkBe+bq8fHCL/2kKUg="
            ),
            (
                .GET, "/?prefix=photos&max-keys=50&marker=puppy", ["Date": "Tue, 27 Mar 2007 19:42:41 +0000"],
                "htDYFYduRNen8P9ZfE/s9SuKy0U="
            ),
            (.GET, "/?acl", ["Date": "Tue, 27 Mar 2007 19:44:46 +0000"], "c2WLPFtWHVgbEmeEG93a4cG37dM="),
            (
                .PUT, "/db-backup.dat.gz",
                [
                    "Host": "static.johnsmith.net.s3.amazonaws.com", "Date": "Tue, 27 Mar 2007 21:06:08 +0000",
                    "x-amz-acl": "public-read", "content-type": "application/x-download",
                    "Content-MD5": "4gJE4saaMU4BqNR0kLY+lw==", "X-Amz-Meta-ReviewedBy": "joe@johnsmith.net,jane@johnsmith.net",
                    "X-Amz-Meta-FileChecksum": "0x02661779", "X-Amz-Meta-ChecksumAlgorithm": "crc32",
                ], "ilyl83RwaSoYIEdixDQcA4OnAnc="
            ),
            (
                .GET, "/", ["Host": "s3.amazonaws.com", "Date": "Wed, 28 Mar 2007 01:29:59 +0000"],
                "qGdzdERIC03wnaRNKh6OqZehG9s="
            ),
            (
                .GET, "/dictionary/fran%C3%A7ais/pr%c3%a9f%c3%a8re",
                ["Host": "s3.amazonaws.com", "Date": "Wed, 28 Mar 2007 01:49:49 +0000"], "DNEZGsoieTZ92F3bUfSPQcbGmlM="
            ),
        ] as [(HTTPMethod, String, [String: String], String)])
    func examples(_ method: HTTPMethod, _ target: String, _ fields: [String: String], _ signature: String) throws {
        var headers = HTTPHeaders(fields.map { ($0.key, $0.value) })
        if fields["Host"] == nil { headers.add(name: "Host", value: "johnsmith.s3.amazonaws.com") }
        headers.add(name: "Authorization", value: "AWS \(TestSigner.accessKey):\(signature)")
        let date = try #require(fields["Date"])
        #expect(try verify(method, target, headers, at: date) == nil)
        headers.add(name: "x-amz-meta-more", value: "1")
        #expect(try verify(method, target, headers, at: date)?.code == "SignatureDoesNotMatch")
    }

    @Test("The guide's URL holds until it expires, for its method and object")
    func url() throws {
        let host: HTTPHeaders = ["Host": "johnsmith.s3.amazonaws.com"]
        let url =
            "/photos/puppy.jpg?AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&Signature=NpgCjnDzrM%2BWFzoENXmpNDUsSn8%3D&Expires=1175139620"
        #expect(try verify(.GET, url, host, at: "Thu, 29 Mar 2007 03:40:20 GMT") == nil)
        let expired = try #require(try verify(.GET, url, host, at: "Thu, 29 Mar 2007 03:40:21 GMT"))
        #expect(expired.code == "AccessDenied" && expired.message == "Request has expired")
        #expect(try verify(.PUT, url, host)?.code == "SignatureDoesNotMatch")
        #expect(try verify(.GET, url, ["Host": "other.s3.amazonaws.com"])?.code == "SignatureDoesNotMatch")
        for more in ["&versionId=1", "&acl", "&tagging", "&response-content-type=text%2Fhtml", "&x-amz-meta-a=b"] {
            #expect(try verify(.GET, url + more, host)?.code == "SignatureDoesNotMatch", "\(more)")
        }
        #expect(try verify(.GET, url.dropLast() + "1", host)?.code == "SignatureDoesNotMatch")
        #expect(try verify(.GET, url + "&Expires=1175139620", host)?.code == "AccessDenied")
        #expect(try verify(.GET, url, host, acceptsVersion2: false)?.code == "InvalidRequest")
    }

    @Test("Headers that the SDKs put into the URL are signed as headers")
    func headersInURL() throws {
        let url = presigned(
            "/bucket/key?x-amz-meta-a=b%20c&content-type=text%2Fplain",
            "PUT\n\ntext/plain\n1175139620\nx-amz-meta-a:b c\n/bucket/key")
        #expect(try verify(.PUT, url, ["Host": "h"]) == nil)
        #expect(try verify(.PUT, url, ["Host": "h", "Content-Type": "text/plain", "x-amz-meta-a": "b c"]) == nil)
        #expect(try verify(.PUT, url, ["Host": "h", "Content-Type": "text/html"])?.code == "InvalidArgument")
        #expect(try verify(.PUT, url, ["Host": "h", "x-amz-meta-a": "c"])?.code == "InvalidArgument")
    }

    @Test("A bucket's path may be signed with a slash at its end, as botocore does")
    func bucket() throws {
        for text in ["GET\n\n\n1175139620\n/bucket", "GET\n\n\n1175139620\n/bucket/"] {
            #expect(try verify(.GET, presigned("/bucket?list-type=2", text), ["Host": "h"]) == nil)
        }
        let key = presigned("/bucket/key", "GET\n\n\n1175139620\n/bucket/key/")
        #expect(try verify(.GET, key, ["Host": "h"])?.code == "SignatureDoesNotMatch")
    }

    @Test("Repeated lines are signed as one, and a header that cannot be signed is refused")
    func unsigned() throws {
        let url = presigned("/bucket/key", "PUT\n\n\n1175139620\nx-amz-meta-a:b,c\n/bucket/key")
        #expect(try verify(.PUT, url, ["Host": "h", "x-amz-meta-a": "b,c"]) == nil)
        #expect(try verify(.PUT, url, ["Host": "h", "x-amz-meta-a": "b", "X-Amz-Meta-A": "c"]) == nil)
        let refused = try verify(
            .PUT, url, ["Host": "h", "x-amz-meta-a": "b,c", "X-Rustfs-Write-Consistency": "eventual"])
        #expect(refused?.details == [S3Error.Detail("HeadersNotSigned", "x-rustfs-write-consistency")])
    }

    @Test(
        "The date of a header must be there and within fifteen minutes",
        arguments: [
            ("Tue, 27 Mar 2007 19:51:42 GMT", "SignatureDoesNotMatch"),
            ("Tue, 27 Mar 2007 19:51:43 GMT", "RequestTimeTooSkewed"),
            ("Tue, 27 Mar 2007 19:21:41 GMT", "RequestTimeTooSkewed"), ("yesterday", "AccessDenied"), (nil, "AccessDenied"),
        ] as [(String?, String)])
    func skew(_ date: String?, _ code: String) throws {
        for name in ["Date", "x-amz-date"] {
            var headers: HTTPHeaders = ["Host": "h", "Authorization": "AWS \(TestSigner.accessKey):AAAA"]
            if let date { headers.add(name: name, value: date) }
            #expect(try verify(.GET, "/bucket", headers)?.code == code)
        }
    }

    @Test(
        "What is no signature has an error of its own",
        arguments: [
            ("AWS ", "InvalidArgument"), ("AWS a", "InvalidArgument"), ("AWS :a", "InvalidArgument"),
            ("AWS unknown:AAAA", "InvalidAccessKeyId"), ("AWS AKIAIOSFODNN7EXAMPLE:", "SignatureDoesNotMatch"),
            ("AWS AKIAIOSFODNN7EXAMPLE:????", "SignatureDoesNotMatch"),
        ])
    func malformed(_ authorization: String, _ code: String) throws {
        let headers: HTTPHeaders = ["Host": "h", "Date": "Tue, 27 Mar 2007 19:36:42 GMT", "Authorization": authorization]
        #expect(try verify(.GET, "/bucket", headers)?.code == code)
        #expect(try verify(.GET, "/bucket", headers, acceptsVersion2: false)?.code == "InvalidRequest")
    }

    @Test("A session token, signed chunks and a second mechanism are refused")
    func others() throws {
        let url = presigned("/bucket/key", "PUT\n\n\n1175139620\n/bucket/key")
        #expect(try verify(.PUT, url, ["Host": "h"]) == nil)
        #expect(try verify(.PUT, url + "&x-amz-security-token=t", ["Host": "h"])?.code == "InvalidToken")
        let chunked: HTTPHeaders = ["Host": "h", "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"]
        #expect(try verify(.PUT, url, chunked)?.code == "InvalidArgument")
        #expect(try verify(.PUT, url, ["Host": "h", "Authorization": "AWS a:AAAA"])?.code == "InvalidArgument")
    }
}
