import Authorization
import MetadataState
import NIOHTTP1
import S3API
import SharedOperations
import Testing
import TextFormats

@Suite("What operations read from headers and parameters")
struct ParsingTests {
    @Test(
        "A range is read or ignored as S3 does",
        arguments: [
            ("bytes=0-4", 10, 0..<5), ("bytes=5-", 10, 5..<10), ("bytes=-3", 10, 7..<10), ("bytes=-30", 10, 0..<10),
            ("bytes=0-99", 10, 0..<10), ("bytes=9-9", 10, 9..<10), ("Bytes=1-2", 10, 1..<3), ("bytes = 1 - 2", 10, 1..<3),
            ("bytes=0-18446744073709551615", 10, 0..<10), ("bytes=0-99999999999999999999", 10, 0..<10),
            ("bytes=10-", 10, nil), ("bytes=99999999999999999999-", 10, nil), ("bytes=-0", 10, nil), ("bytes=0-", 0, nil),
            ("bytes=-1", 0, nil),
        ] as [(String, UInt64, Range<UInt64>?)])
    func range(header: String, size: UInt64, expected: Range<UInt64>?) throws {
        #expect(try #require(ByteRange(header: header)).resolved(size: size) == expected)
    }

    @Test(
        "What is no single range of bytes is ignored",
        arguments: [
            "", "bytes", "bytes=", "bytes=-", "bytes=a-b", "bytes=5-3", "bytes=0-1,3-4", "items=0-4", "bytes=+1-2",
            "bytes=1--2",
            "bytes=0x1-2", "bytes=1.0-2", "bytes=½-2", "0-4",
        ])
    func ignoredRange(header: String) {
        #expect(ByteRange(header: header) == nil)
    }

    @Test(
        "Bucket names follow S3's rules",
        arguments: [
            ("abc", true), ("my-bucket.example", true), ("a1b", true), (String(repeating: "a", count: 63), true),
            ("1.2.3.4a", true), ("256.1.1", true), ("", false), ("ab", false), (String(repeating: "a", count: 64), false),
            ("Abc", false), ("a_b", false), ("-abc", false), ("abc-", false), (".abc", false), ("abc.", false), ("a..b", false),
            ("a.-b", false), ("a-.b", false), ("192.168.5.4", false), ("xn--abc", false), ("sthree-abc", false),
            ("abc-s3alias", false), ("abc--ol-s3", false), ("abc--x-s3", false), ("amzn-s3-demo-abc", false), ("äbc", false),
            ("a b", false), ("a/b", false),
        ])
    func bucketName(name: String, isValid: Bool) {
        #expect((BucketName.fault(of: name) == nil) == isValid)
    }

    @Test(
        "The error says what is wrong with a bucket's name",
        arguments: [
            ("ab", "must have 3 to 63 characters"),
            ("My-Bucket", "may contain only lower-case letters, digits, hyphens and dots"),
            ("my_bucket", "may contain only lower-case letters, digits, hyphens and dots"),
            ("bucket-", "must begin and end with a letter or a digit"),
            ("my..bucket", "must have a letter or a digit on both sides of each dot"),
            ("10.0.0.1", "must not look like an IP address"), ("xn--bucket", "has a reserved prefix or suffix"),
        ])
    func faultOfBucketName(name: String, fault: String) {
        let error = errorThrown { () throws(S3Error) in try BucketName.validate(name) }
        #expect(error?.message == "The specified bucket is not valid: its name \(fault).")
    }

    @Test(
        "A copy's source names bucket, key and version",
        arguments: [
            ("bucket/key", "key", nil), ("/bucket/key", "key", nil), ("bucket/a%20b/c", "a b/c", nil),
            ("bucket/a+b", "a+b", nil),
            ("bucket//key", "/key", nil), ("/bucket/%2Fkey", "/key", nil), ("bucket/a%3FversionId=x", "a?versionId=x", nil),
            ("bucket/key?versionId=null", "key", .null), ("bucket/%C3%A4", "ä", nil),
            ("bucket/a/../b", "a/../b", nil), ("bucket%2Fkey", "key", nil),
        ] as [(String, String, ObjectVersionID?)])
    func copySource(header: String, key: String, version: ObjectVersionID?) throws {
        let source = try CopySource(header: header)
        #expect(source.bucket == "bucket")
        #expect(source.key == Array(key.utf8))
        #expect(source.versionID == version)
    }

    @Test(
        "A copy's source that is none is an invalid argument",
        arguments: [
            "", "/", "bucket", "bucket/", "/bucket/", "bucket/a%2", "bucket/a%zz", "B/key", "bucket/key?versionId=",
            "bucket/key?versionId=x",
        ])
    func brokenCopySource(header: String) {
        #expect { try CopySource(header: header) } throws: { ($0 as? S3Error)?.code == "InvalidArgument" }
    }

    @Test(
        "The source of a renaming is a key, or perhaps one behind the name of the bucket",
        arguments: [
            ("a%2Fb%20c", ["a/b c"]), ("/a", ["/a", "a"]), ("b/a", ["b/a", "a"]), ("/b/a", ["/b/a", "b/a", "a"]),
            ("bb/a", ["bb/a"]), ("b/", ["b/"]), ("a?versionId=1", ["a?versionId=1"]),
        ])
    func renameSource(header: String, keys: [String]) throws {
        #expect(try RenameSource(header: header, bucket: "b").keys == keys.map { Array($0.utf8) })
    }

    @Test("A renaming without a source is refused", arguments: ["", "%", "a%zz"])
    func brokenRenameSource(header: String) {
        #expect { try RenameSource(header: header, bucket: "b") } throws: { ($0 as? S3Error)?.code == "InvalidArgument" }
    }

    @Test(
        "Version and upload ids are read back exactly, and nothing else is",
        arguments: [(0, 0), (1, 0), (1, 1), (0x0123_4567_89AB_CDEF, 0xFEDC_BA98), (.max, .max)] as [(UInt64, UInt32)])
    func identifiers(index: UInt64, offset: UInt32) throws {
        let position = CommitPosition(index: index, offset: offset)
        let version = ObjectVersionID.version(position).text
        let upload = UploadID(position: position).text
        #expect(ObjectVersionID(text: version) == .version(position))
        #expect(UploadID(text: upload) == UploadID(position: position))
        #expect(version.utf8.allSatisfy { PathEscape.encode([$0]).utf8.count == 1 })
        #expect(ObjectVersionID(text: upload) == nil)
        #expect(UploadID(text: version) == nil)
        for garbage in [
            version + "A", String(version.dropLast()), " " + version.dropFirst(), "Null", "", "mpu-", version + "=",
        ] {
            #expect(ObjectVersionID(text: garbage) == nil)
            #expect(UploadID(text: "mpu-" + garbage) == nil)
        }
    }

    @Test(
        "An entity tag is read only as it is written",
        arguments: [
            ("d41d8cd98f00b204e9800998ecf8427e", true), ("d41d8cd98f00b204e9800998ecf8427e-1", true),
            ("d41d8cd98f00b204e9800998ecf8427e-10000", true), ("D41D8CD98F00B204E9800998ECF8427E", false),
            ("d41d8cd98f00b204e9800998ecf8427", false), ("d41d8cd98f00b204e9800998ecf8427e-", false),
            ("d41d8cd98f00b204e9800998ecf8427e-0", false), ("d41d8cd98f00b204e9800998ecf8427e-01", false),
            ("d41d8cd98f00b204e9800998ecf8427e-70000", false), ("d41d8cd98f00b204e9800998ecf8427e+1", false), ("", false),
            ("é41d8cd98f00b204e9800998ecf8427", false),
        ])
    func entityTag(text: String, isOurs: Bool) {
        let tag = EntityTag(unquoted: text)
        #expect((tag != nil) == isOurs)
        if let tag { #expect(tag.quoted == "\"\(text)\"") }
    }

    @Test("A list of tags takes quotes, stars and weak tags as the header's comparison asks")
    func tagLists() throws {
        let tag = try #require(EntityTag(unquoted: "d41d8cd98f00b204e9800998ecf8427e"))
        let quoted = tag.quoted
        #expect(ETagMatch.list(["*"], weak: false) == [.any])
        #expect(ETagMatch.list([quoted], weak: false) == [.tag(tag)])
        #expect(ETagMatch.list([quoted.replacing("\"", with: "")], weak: false) == [.tag(tag)])
        #expect(ETagMatch.list(["W/" + quoted], weak: false) == [.foreign])
        #expect(ETagMatch.list(["W/" + quoted], weak: true) == [.tag(tag)])
        #expect(ETagMatch.list(["\"x\", \(quoted) ,", "*"], weak: false) == [.foreign, .tag(tag), .any])
        #expect(ETagMatch.list(["a,b,*,,W/c", "*,d,\(quoted)"], weak: false) == [.foreign, .any, .tag(tag)])
    }

    @Test("A token of a past state goes on in no other one, however its time is written")
    func momentOfToken() throws {
        let token = ContinuationToken.encode([1, 2], of: Moment("2026-12-24T18:00:00Z"))
        #expect(try ContinuationToken.decode(token, of: Moment("2026-12-24T20:00:00.000+02:00")) == [1, 2])
        for moment in [nil, Moment("2026-12-24T18:00:01Z"), Moment("7")] {
            #expect(throws: S3Error.self) { try ContinuationToken.decode(token, of: moment) }
        }
        for text in ["", "-1", "yesterday", "2026-12-24", "2026-12-24 18:00:00", "7.5"] { #expect(Moment(text) == nil) }
    }

    @Test(
        "A continuation token is read back, and one that was changed is refused",
        arguments: ["a", "a/b", "ä€😀", "\u{1}\u{7f}", String(repeating: "k", count: 1024)])
    func continuationToken(position: String) throws {
        let token = ContinuationToken.encode(Array(position.utf8))
        #expect(try ContinuationToken.decode(token) == Array(position.utf8))
        for garbage in [
            token + "A", String(token.dropLast()), "A" + token, position, "AQ", "", token.replacing("A", with: "B"),
        ] {
            #expect { try ContinuationToken.decode(garbage) } throws: { ($0 as? S3Error)?.code == "InvalidArgument" }
        }
    }

    // MARK: Conditions

    private static let tag = "\"d41d8cd98f00b204e9800998ecf8427e\""
    private static let other = "\"00000000000000000000000000000000\""
    /// The object is from 08:49:37.500.
    private static let before = "Sun, 06 Nov 1994 08:49:36 GMT"
    private static let same = "Sun, 06 Nov 1994 08:49:37 GMT"
    private static let after = "Sun, 06 Nov 1994 08:49:38 GMT"

    @Test(
        "Conditions of a read are weighed in the order of RFC 9110",
        arguments: [
            ([], .proceed),
            ([("If-Match", tag)], .proceed), ([("If-Match", "*")], .proceed), ([("If-Match", other)], .failed("If-Match")),
            ([("If-Match", "\(other), \(tag)")], .proceed),
            ([("If-None-Match", tag)], .notModified), ([("If-None-Match", "*")], .notModified),
            ([("If-None-Match", other)], .proceed), ([("If-None-Match", "W/" + tag)], .notModified),
            ([("If-Modified-Since", before)], .proceed), ([("If-Modified-Since", same)], .notModified),
            ([("If-Modified-Since", after)], .notModified), ([("If-Modified-Since", "never")], .proceed),
            ([("If-Unmodified-Since", before)], .failed("If-Unmodified-Since")), ([("If-Unmodified-Since", same)], .proceed),
            ([("If-Unmodified-Since", after)], .proceed), ([("If-Unmodified-Since", "never")], .proceed),
            ([("If-Match", tag), ("If-Unmodified-Since", before)], .proceed),
            ([("If-None-Match", other), ("If-Modified-Since", after)], .proceed),
            ([("If-Match", tag), ("If-None-Match", tag)], .notModified),
            ([("If-Match", other), ("If-None-Match", tag)], .failed("If-Match")),
            ([("If-Unmodified-Since", before), ("If-None-Match", tag)], .failed("If-Unmodified-Since")),
        ] as [([(String, String)], ReadConditions.Outcome)])
    func conditions(headers: [(String, String)], expected: ReadConditions.Outcome) throws {
        let etag = try #require(EntityTag(unquoted: "d41d8cd98f00b204e9800998ecf8427e"))
        for prefix in ["", "x-amz-copy-source-"] {
            let named = HTTPHeaders(headers.map { (prefix + $0.0, $0.1) })
            let outcome = ReadConditions(named, prefix: prefix).evaluate(etag: etag, lastModifiedMilliseconds: 784_111_777_500)
            #expect(outcome == expected)
        }
    }
}
