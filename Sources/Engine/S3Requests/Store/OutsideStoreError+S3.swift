package import Engines
import TextFormats

extension OutsideStoreError {
    private static let fullCodes: Set = [
        "QuotaExceeded", "InsufficientCapacity", "InsufficientStorage", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded",
        "StorageQuotaExceeded",
    ]
    /// These come with the status 400, or inside a 200.
    private static let deniedCodes: Set = [
        "AccessDenied", "AuthorizationHeaderMalformed", "ExpiredToken", "InvalidToken", "TokenRefreshRequired",
    ]
    /// These come with 403, but other keys would not help.
    private static let failedCodes: Set = ["RequestTimeTooSkewed", "InvalidObjectState"]

    /// Ceph sends most errors without a message.
    private static let advice = [
        "AccessDenied": "check the keys, and that they may list the bucket and put, get and delete its objects",
        "AuthorizationHeaderMalformed": "check the region",
        "ExpiredToken": "write new credentials to the key files",
        "InvalidAccessKeyId": "check the access key",
        "InvalidObjectState": "the store has archived the object: restore it there",
        "InvalidToken": "check that the session token belongs to the keys",
        "NoSuchBucket": "create the bucket, or check its name and the addressing style",
        "RequestTimeTooSkewed": "the clocks of this node and the store differ too much",
        "SignatureDoesNotMatch": "check the secret key, and that no proxy changes the Host header",
    ]

    /// - Parameter readsKey: whether the request was the GET of an object. Nothing else can show that a key is missing.
    package init(_ failure: S3Failure, readsKey: Bool) {
        let kind = readsKey && failure.status == 404 && failure.code == "NoSuchKey" ? Kind.missing : Self.kind(of: failure)
        var advice = kind == .full || kind == .throttled ? nil : Self.advice[failure.code]
        if (300..<400).contains(failure.status) { advice = "redirects are not followed: check the URL and the region" }
        if failure.status == 413 { advice = "the server and its proxies must accept uploads of 9 MiB" }
        self.init(kind, failure.description.withoutSurroundingSpace.printable + (advice.map { " (\($0))" } ?? ""))
    }

    private static func kind(of failure: S3Failure) -> Kind {
        let (status, code) = (failure.status, failure.code)
        if failure.isSlow { return .slow }
        if status == 429 || S3Failure.throttlingCodes.contains(code) { return .throttled }
        // Garage and Backblaze tell their limits from other refusals only by the message.
        let refusal = status == 403 ? failure.description.lowercased() : ""
        if status == 507 || fullCodes.contains(code) || refusal.contains(" quota ") || refusal.contains("storage cap exceeded")
        {
            return .full
        }
        if refusal.contains(" cap exceeded") { return .throttled }
        // A load balancer without a server, or a server without a quorum.
        if failure.kind == .unreachable || status == 502 || status == 503 { return .unreachable }
        if failedCodes.contains(code) || failure.isRetained { return .failed }
        if status == 401 || status == 403 || deniedCodes.contains(code) { return .denied }
        return .failed
    }
}

extension S3Client {
    func classifying<Value>(readsKey: Bool = false, _ body: () async throws -> Value) async throws(OutsideStoreError) -> Value {
        do { return try await body() } catch { throw classify(error, readsKey: readsKey) }
    }

    func classify(_ error: any Error, readsKey: Bool = false) -> OutsideStoreError {
        guard let failure = error as? S3Failure else {
            return OutsideStoreError(.failed, error is CancellationError ? "the request was cancelled" : "\(error)")
        }
        var classified = OutsideStoreError(failure, readsKey: readsKey)
        if classified.kind == .denied, let problem = keys.problem { classified.description += "; \(problem)" }
        return classified
    }
}
