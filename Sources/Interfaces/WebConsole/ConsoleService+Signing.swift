import AdminAPI
import Authorization
import Crypto
import HTTP1Server
import NIOHTTP1
import S3API
import S3Requests
import TextFormats

/// Of a browser's headers, those that mean something to S3 or to policies, besides `x-amz-…` and `x-rustfs-…`.
private let passedHeaders: Set = [
    "content-length", "content-type", "if-match", "if-none-match", "if-range", "range", "user-agent",
]

/// The console signs for whoever is signed in, so that S3 and IAM decide its requests as they do any client's.
extension ConsoleService {
    func signer(_ caller: S3Credential, service: String = "s3") -> RequestSigner {
        RequestSigner(
            accessKey: caller.accessKey, secretKey: caller.secretKey, token: caller.sessionToken,
            region: s3.configuration.region,
            service: service, nowMilliseconds: authority.clock())
    }

    /// The browser's request, with another target.
    /// - Parameter form: the body of a call of IAM; nil: it is a request of S3.
    func signed(
        _ request: HTTPRequest, target: String, by caller: S3Credential, form: [UInt8]? = nil
    ) throws(AdminError) -> HTTPRequest {
        let parsed: S3Target
        do throws(S3Error) { parsed = try S3Target(parsing: target) } catch { throw AdminError(error) }
        var headers = HTTPHeaders(
            request.headers.map { ($0.name.lowercased(), $0.value) }.filter { name, _ in
                passedHeaders.contains(name) || name.hasPrefix("x-amz-") || name.hasPrefix("x-rustfs-")
            })
        // A host without a dot names no bucket.
        headers.add(name: "host", value: "console")
        signer(caller, service: form == nil ? "s3" : "iam").sign(
            &headers, method: request.method, path: parsed.path, query: parsed.query.parameters,
            payloadHash: form.map { SHA256.hash(data: $0).hexadecimal } ?? RequestSigner.unsignedPayload)
        var request = request
        (request.target, request.headers) = (target, headers)
        return request
    }
}

extension RequestSigner {
    /// The target of a presigned GET.
    func presigned(_ target: String, host: String, seconds: Int) throws(S3Error) -> String {
        let parsed = try S3Target(parsing: target)
        let query = presigningQuery(path: parsed.path, query: parsed.query.parameters, host: host, seconds: seconds)
        return "\(target)\(target.utf8.contains(UInt8(ascii: "?")) ? "&" : "?")\(query)"
    }
}

extension S3Query {
    fileprivate var parameters: [RequestSigner.Parameter] { items.map { (name: $0.name, value: $0.value ?? []) } }
}

extension SHA256Digest {
    var hexadecimal: String { String(decoding: Hexadecimal.encode(self), as: UTF8.self) }
}
