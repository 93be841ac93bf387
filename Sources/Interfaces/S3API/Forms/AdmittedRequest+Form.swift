import Authorization
import HTTP1Server
import NIOHTTP1
import SharedOperations

extension AdmittedRequest {
    /// Headers of the form's request that a bucket's policy may look at.
    private static let keptHeaderNames = ["referer", "user-agent"]

    /// The PutObject that a form stands for: fields are its headers, and the file will be its body.
    ///
    /// - Parameters:
    ///   - target: names the bucket.
    ///   - signer: learns who signed the form, even if the form then breaks its policy.
    init(
        _ form: FormFields, to target: S3Target, of request: HTTPRequest, requestID: String,
        configuration: S3ServiceConfiguration, verifier: SignatureVerifier, signer: (S3Identity) -> Void
    ) throws(S3Error) {
        let now = configuration.clock()
        let key = try form.required("key")
        guard !key.isEmpty else {
            throw .invalidArgument("User key must have a length greater than 0.", name: "key", value: "")
        }
        let identity = try verifier.signer(of: form, nowMilliseconds: now)
        signer(identity)
        let policy = try form["policy"].map { base64 throws(S3Error) in try FormPolicy(base64: base64) }
        try policy?.check(form, bucket: target.bucket, nowMilliseconds: now)

        guard form[RevisionHeader.condition] == nil, !request.headers.contains(name: RevisionHeader.condition) else {
            throw .invalidRequest("PostObject does not support \(RevisionHeader.condition).")
        }
        var headers = try form.headers()
        try S3HeaderPolicy.check(headers)
        S3HeaderPolicy.removeTransferCoding(from: &headers)
        // How long the file is shows at its end.
        var framed = headers
        framed.add(name: "transfer-encoding", value: "chunked")
        var plan = try BodyPlan(
            operation: .putObject, contentLength: nil, headers: framed,
            signature: VerifiedSignature(identity: identity, payloadHash: .unsigned), limits: configuration.limits)
        if let policy {
            plan.byteCountMin = policy.byteCountMin
            plan.byteCountMax = min(plan.byteCountMax, policy.byteCountMax)
        }
        self.plan = plan
        for name in Self.keptHeaderNames {
            if let value = request.headers.first(name: name) { headers.add(name: name, value: value) }
        }
        if let date = form["x-amz-date"] { headers.add(name: "x-amz-date", value: date) }
        // Always strong: a form cannot opt out of a weak default, and the page that it redirects to expects the object.
        self.request = S3Request(
            operation: .putObject, method: request.method, bucket: target.bucket, key: Array(key.utf8), query: S3Query(),
            host: request.headers.first(name: "host"), headers: headers, identity: identity, body: .none, requestID: requestID,
            nowMilliseconds: now,
            isSecure: request.isSecure, remoteAddress: request.remoteAddress, isVirtualHosted: target.isVirtualHosted,
            eventLoop: request.eventLoop)
        self.request.facts.origin.tlsVersion = request.tlsVersion?.rawValue
    }
}
