import Authorization
import S3API
import Testing
import TextFormats

@Suite("Policies of forms")
struct FormPolicyTests {
    /// 2013-05-24T00:00:00Z, as all dates of these tests.
    private static let now = TestSigner.nowMilliseconds

    private static func fields(_ fields: [(String, String)]) -> FormFields {
        var form = FormFields()
        for (name, value) in fields { form.add(name, value) }
        return form
    }

    /// How a form for the bucket `b` is judged; nil: it is allowed.
    private static func judge(_ json: String, _ fields: [(String, String)], at now: UInt64 = now) -> String? {
        errorThrown { () throws(S3Error) in
            let policy = try FormPolicy(base64: Base64.encode(Array(json.utf8)))
            try policy.check(Self.fields(fields), bucket: "b", nowMilliseconds: now)
        }.map { "\($0.code): \($0.message)" }
    }

    static func policy(_ conditions: String) -> String {
        #"{"expiration": "2013-05-24T00:00:01Z", "conditions": [{"bucket": "b"}\#(conditions)]}"#
    }

    @Test("The example of the API reference allows its form, before it expires")
    func example() throws {
        let policy = try FormPolicy(base64: FormSignatureTests.examplePolicy)
        let form = Self.fields(
            [
                ("key", "user/user1/cat.jpg"), ("acl", "public-read"), ("Content-Type", "image/jpeg"),
                ("success_action_redirect", "http://sigv4examplebucket.s3.amazonaws.com/successful_upload.html"),
                ("x-amz-meta-uuid", "14365123651274"), ("x-amz-server-side-encryption", "AES256"), ("x-amz-meta-tag", ""),
            ] + FormSignatureTests.example.map { ($0.key, $0.value) })
        // 2015-12-30T12:00:00Z
        let expiration: UInt64 = 1_451_476_800_000
        try policy.check(form, bucket: "sigv4examplebucket", nowMilliseconds: expiration - 1)
        for (bucket, now) in [("another", expiration - 1), ("sigv4examplebucket", expiration)] {
            #expect(
                errorThrown { () throws(S3Error) in try policy.check(form, bucket: bucket, nowMilliseconds: now) }?.code
                    == "AccessDenied")
        }
    }

    @Test(
        "Each field needs a condition that holds",
        arguments: [
            (#", {"key": "a"}"#, [("key", "a")], nil), (#", ["eq", "$KEY", "a"]"#, [("Key", "a")], nil),
            (#", ["starts-with", "$key", "a/"]"#, [("key", "a/b")], nil),
            (#", ["starts-with", "$key", ""], {"x": "1"}"#, [("key", "a"), ("x", "1")], nil),
            (#", {"x-amz-meta-a": "1,2"}"#, [("x-amz-meta-a", "1"), ("X-Amz-Meta-A", "2")], nil),
            (#", ["starts-with", "$Content-Type", "image/"]"#, [("content-type", "image/a, image/b")], nil),
            ("", [("x-ignore-a", "1"), ("AWSAccessKeyId", "2"), ("signature", "3"), ("policy", "4"), ("bucket", "c")], nil),
            (#", {"key": "a"}"#, [("key", "ab")], #"Policy Condition failed: ["eq", "$key", "a"]"#),
            (#", {"key": "\#u{E9}"}"#, [("key", "e\u{301}")], #"Policy Condition failed: ["eq", "$key", "\#u{E9}"]"#),
            (
                #", ["starts-with", "$key", "a/"]"#, [("key", "b/a/")],
                #"Policy Condition failed: ["starts-with", "$key", "a/"]"#
            ),
            (
                #", ["starts-with", "$Content-Type", "image/"]"#, [("content-type", "image/a,text/html")],
                #"Policy Condition failed: ["starts-with", "$Content-Type", "image/"]"#
            ),
            (#", {"acl": "private"}"#, [], #"Policy Condition failed: ["eq", "$acl", "private"]"#),
            ("", [("key", "a"), ("Submit", "b")], "Extra input fields: key, submit"),
        ] as [(String, [(String, String)], String?)])
    func conditions(_ conditions: String, _ fields: [(String, String)], _ fault: String?) {
        let expected = fault.map { "AccessDenied: Invalid according to Policy: \($0)" }
        #expect(Self.judge(Self.policy(conditions), fields) == expected)
    }

    @Test("The bucket needs a condition, too; an old policy allows nothing")
    func bucketAndTime() {
        let start = "AccessDenied: Invalid according to Policy: "
        let open = #"{"expiration": "2013-05-24T00:00:01Z", "conditions": []}"#
        #expect(Self.judge(open, []) == start + "Extra input fields: bucket")
        #expect(Self.judge(Self.policy(""), [], at: Self.now + 999) == nil)
        #expect(Self.judge(Self.policy(""), [], at: Self.now + 1000) == start + "Policy expired.")
    }

    @Test("Sizes are those that all ranges allow")
    func sizes() throws {
        let ranges = #", ["content-length-range", 1, 100], ["content-length-range", "10", "1000"]"#
        let policy = try FormPolicy(base64: Base64.encode(Array(Self.policy(ranges).utf8)))
        #expect(policy.byteCountMin == 10 && policy.byteCountMax == 100)
    }

    @Test("S3's own documentation has a comma behind the last condition, and escapes that JSON has not")
    func dialect() {
        #expect(Self.judge(Self.policy(#", {"key": "\$\v"}, "#), [("key", "$\u{B}")]) == nil)
    }

    @Test(
        "What is no policy is refused",
        arguments: [
            "", "[]", "{", #"{"conditions": []}"#, #"{"expiration": "2013-05-24T00:00:01Z"}"#,
            #"{"expiration": "tomorrow", "conditions": []}"#, #"{"expiration": 1, "conditions": []}"#,
            #"{"expiration": "2013-05-24T00:00:01Z", "conditions": {}}"#,
            #"{"expiration": "2013-05-24T00:00:01Z", "conditions": [], "more": 1}"#,
            Self.policy(", {}"), Self.policy(#", {"a": "1", "b": "2"}"#), Self.policy(#", {"a": 1}"#),
            Self.policy(#", ["eq", "$a"]"#),
            Self.policy(#", ["ends-with", "$a", "b"]"#), Self.policy(#", ["eq", "a", "b"]"#), Self.policy(#", "a""#),
            Self.policy(#", ["content-length-range", 2, 1]"#), Self.policy(#", ["content-length-range", 1]"#),
            Self.policy(#", ["content-length-range", -1, 1]"#), Self.policy(#", ["content-length-range", 1, 2, 3]"#),
        ])
    func malformed(_ json: String) {
        #expect(Self.judge(json, [])?.hasPrefix("InvalidPolicyDocument: Invalid Policy: ") == true)
    }

    @Test("So is what is no Base64")
    func base64() {
        #expect(errorThrown { () throws(S3Error) in try FormPolicy(base64: "{}") }?.code == "InvalidPolicyDocument")
    }
}

@Suite("Fields of forms")
struct FormFieldsTests {
    @Test(
        "The file's name is put into every field, without the folders that it was in",
        arguments: [
            ("a/${filename}", "cat.jpg", "a/cat.jpg"), ("${filename}${filename}$", "C:\\x\\cat.jpg", "cat.jpgcat.jpg$"),
            ("$${filename", "cat", "$${filename"), ("a${filename}b", "", "ab"), ("${filename}", "/x/", ""),
            ("${filename}", "${filename}", "${filename}"),
        ])
    func filename(_ key: String, _ filename: String, _ expected: String) throws {
        var form = FormFields()
        form.add("key", key)
        form.add("Other", key)
        try form.expand(filename: filename)
        #expect(form["key"] == expected && form["other"] == expected)
    }

    @Test("A long name in many places does not become a larger form than S3 allows")
    func expansion() {
        var form = FormFields()
        for number in 0..<10 { form.add("x-amz-meta-\(number)", String(repeating: "${filename}", count: 100)) }
        let error = errorThrown { () throws(S3Error) in try form.expand(filename: String(repeating: "a", count: 5000)) }
        #expect(error?.code == "MaxPostPreDataLengthExceededError")
    }

    @Test("Fields are the headers of a PutObject")
    func headers() throws {
        var form = FormFields()
        for (name, value) in [
            ("key", "k"), ("Content-Type", "text/plain"), ("acl", "private"), ("x-amz-meta-A", " b "), ("submit", "Upload"),
            ("X-Amz-Date", "20130524T000000Z"), ("x-amz-storage-class", "GLACIER"), ("If-None-Match", "*"),
            ("tagging", "<Tagging><TagSet><Tag><Key>a b</Key><Value>1+/</Value></Tag></TagSet></Tagging>"),
        ] { form.add(name, value) }
        let headers = try form.headers().map { "\($0.name): \($0.value)" }
        #expect(
            headers == [
                "content-type: text/plain", "x-amz-acl: private", "x-amz-meta-a: b", "x-amz-storage-class: GLACIER",
                "if-none-match: *", "x-amz-tagging: a%20b=1%2B/",
            ])
    }

    @Test(
        "What could not be a header is refused",
        arguments: [
            ("x-amz-meta-a", "1\r\nb: 2", "InvalidArgument"), ("x-amz-meta a", "1", "InvalidArgument"),
            ("Cache-Control", "\0", "InvalidArgument"), ("tagging", "a=b", "MalformedXML"),
            ("tagging", "<Other><TagSet/></Other>", "MalformedXML"),
        ])
    func refused(_ name: String, _ value: String, _ code: String) {
        var form = FormFields()
        form.add(name, value)
        #expect(errorThrown { () throws(S3Error) in try form.headers() }?.code == code)
    }
}
