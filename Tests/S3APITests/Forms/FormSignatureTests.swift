import Authorization
import Crypto
import S3API
import Testing
import TextFormats

@Suite("Who signed a form")
struct FormSignatureTests {
    /// "Examples: Browser-Based Upload using HTTP POST" of the S3 API reference.
    static let examplePolicy = """
        eyAiZXhwaXJhdGlvbiI6ICIyMDE1LTEyLTMwVDEyOjAwOjAwLjAwMFoiLA0KICAiY29uZGl0aW9ucyI6IFsNCiAgICB7ImJ1Y2tldCI6ICJz\
        aWd2NGV4YW1wbGVidWNrZXQifSwNCiAgICBbInN0YXJ0cy13aXRoIiwgIiRrZXkiLCAidXNlci91c2VyMS8iXSwNCiAgICB7ImFjbCI6ICJw\
        dWJsaWMtcmVhZCJ9LA0KICAgIHsic3VjY2Vzc19hY3Rpb25fcmVkaXJlY3QiOiAiaHR0cDovL3NpZ3Y0ZXhhbXBsZWJ1Y2tldC5zMy5hbWF6\
        b25hd3MuY29tL3N1Y2Nlc3NmdWxfdXBsb2FkLmh0bWwifSwNCiAgICBbInN0YXJ0cy13aXRoIiwgIiRDb250ZW50LVR5cGUiLCAiaW1hZ2Uv\
        Il0sDQogICAgeyJ4LWFtei1tZXRhLXV1aWQiOiAiMTQzNjUxMjM2NTEyNzQifSwNCiAgICB7IngtYW16LXNlcnZlci1zaWRlLWVuY3J5cHRp\
        b24iOiAiQUVTMjU2In0sDQogICAgWyJzdGFydHMtd2l0aCIsICIkeC1hbXotbWV0YS10YWciLCAiIl0sDQoNCiAgICB7IngtYW16LWNyZWRl\
        bnRpYWwiOiAiQUtJQUlPU0ZPRE5ON0VYQU1QTEUvMjAxNTEyMjkvdXMtZWFzdC0xL3MzL2F3czRfcmVxdWVzdCJ9LA0KICAgIHsieC1hbXot\
        YWxnb3JpdGhtIjogIkFXUzQtSE1BQy1TSEEyNTYifSwNCiAgICB7IngtYW16LWRhdGUiOiAiMjAxNTEyMjlUMDAwMDAwWiIgfQ0KICBdDQp9
        """

    static let example = [
        "policy": examplePolicy, "X-Amz-Algorithm": "AWS4-HMAC-SHA256", "x-amz-date": "20151229T000000Z",
        "x-amz-credential": "AKIAIOSFODNN7EXAMPLE/20151229/us-east-1/s3/aws4_request",
        "X-Amz-Signature": "8afdbf4008c03f22c2cd3cdb72e4afbb1f6a588f3255ac628749a66d7f09699e",
    ]

    private func sign(
        _ fields: [String: String], acceptsVersion2: Bool = true
    ) throws(S3Error) -> S3Identity {
        var form = FormFields()
        for (name, value) in fields { form.add(name, value) }
        return try SignatureVerifier(
            region: "us-east-1", credentials: TestSigner.credentials, acceptsVersion2: acceptsVersion2
        ).signer(of: form, nowMilliseconds: TestSigner.nowMilliseconds)
    }

    @Test("The example of the API reference is right")
    func version4() throws {
        #expect(try sign(Self.example) == S3Identity(accessKey: TestSigner.accessKey, owner: TestSigner.owner))
    }

    @Test("A form without a policy is anonymous, if nothing claims otherwise")
    func anonymous() throws {
        #expect(try sign(["key": "a"]).isAnonymous)
        for name in ["x-amz-signature", "Signature"] {
            #expect(errorThrown { () throws(S3Error) in try sign([name: "a"]) }?.code == "InvalidArgument")
        }
    }

    @Test(
        "Whatever is changed or missing is refused",
        arguments: [
            ("policy", "e30=", "SignatureDoesNotMatch"), ("X-Amz-Signature", "8afd", "SignatureDoesNotMatch"),
            ("X-Amz-Signature", "no digits", "SignatureDoesNotMatch"), ("X-Amz-Signature", nil, "InvalidArgument"),
            ("X-Amz-Algorithm", "AWS4-ECDSA-P256-SHA256", "InvalidArgument"), ("X-Amz-Algorithm", nil, "InvalidArgument"),
            ("x-amz-date", "20151230T000000Z", "InvalidArgument"), ("x-amz-date", "20151229", "InvalidArgument"),
            ("x-amz-credential", "AKIAIOSFODNN7EXAMPLE", "InvalidArgument"),
            ("x-amz-credential", "AKIAIOSFODNN7EXAMPLE/20151229/us-east-1/sts/aws4_request", "InvalidArgument"),
            (
                "x-amz-credential", "AKIAIOSFODNN7EXAMPLE/20151229/mars/s3/aws4_request",
                "AuthorizationQueryParametersError"
            ),
            ("x-amz-credential", "NOBODY/20151229/us-east-1/s3/aws4_request", "InvalidAccessKeyId"),
            ("x-amz-security-token", "token", "InvalidToken"),
        ] as [(String, String?, String)])
    func refused(_ name: String, _ value: String?, _ code: String) {
        var fields = Self.example
        fields[name] = value
        #expect(errorThrown { () throws(S3Error) in try sign(fields) }?.code == code)
    }

    @Test("Version 2 signs the same text, where it is accepted")
    func version2() throws {
        let key = SymmetricKey(data: Array(TestSigner.secretKey.utf8))
        let code = HMAC<Insecure.SHA1>.authenticationCode(for: Array(Self.examplePolicy.utf8), using: key)
        let fields = [
            "policy": Self.examplePolicy, "AWSAccessKeyId": TestSigner.accessKey, "signature": Base64.encode(Array(code)),
        ]
        #expect(try sign(fields) == S3Identity(accessKey: TestSigner.accessKey, owner: TestSigner.owner, isVersion2: true))
        #expect(errorThrown { () throws(S3Error) in try sign(fields, acceptsVersion2: false) }?.code == "InvalidRequest")
        for (name, value, code) in [
            ("policy", "e30=", "SignatureDoesNotMatch"), ("AWSAccessKeyId", "NOBODY", "InvalidAccessKeyId"),
            ("signature", "?", "SignatureDoesNotMatch"),
        ] {
            var changed = fields
            changed[name] = value
            #expect(errorThrown { () throws(S3Error) in try sign(changed) }?.code == code)
        }
    }
}
