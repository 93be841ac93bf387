package import Addresses
import Crypto
import Engines
import MetadataState
package import NIOCore
package import NIOHTTP1
import Synchronization
package import TextFormats
import WebRequests

/// Signed requests to an S3 server.
package struct S3Client: Sendable {
    /// What follows the head of an answer.
    package final class Body: Sendable {
        private let client: S3Client
        private let exchange: WebClient.Exchange
        fileprivate let pace = Mutex(Pace())

        fileprivate init(_ exchange: WebClient.Exchange, of client: S3Client) {
            self.client = client
            self.exchange = exchange
        }

        /// Nil at its end.
        package func read() async throws -> ByteBuffer? {
            try Task.checkCancellation()
            let start = ContinuousClock.now
            guard let bytes = try await client.reaching(exchange, { try await exchange.read() }) else { return nil }
            guard pace.withLock({ $0.admits(bytes.readableBytes, after: start.duration(to: .now)) }) else {
                let period = pace.withLock { $0.period.components.seconds / 60 }
                let time = period == 1 ? "a minute" : "\(period) minutes"
                throw client.unreachable("it sent less than 64 KiB in \(time)", isTimeout: true)
            }
            return bytes
        }
    }

    /// A page of 1,000 keys of 1,024 bytes, each escaped, has less.
    private static let documentByteCountMax = 8 << 20
    /// The time limit applies to each piece of an upload.
    private static let pieceByteCount = 1 << 20
    /// A body of up to this size goes out together with its head, which costs much less than a stream.
    private static let wholeByteCountMax: UInt64 = 64 << 10

    private let web: WebClient
    let host: String
    private let isVirtualHosted: Bool
    private let region: String
    let keys: ClientKeys
    /// For which the server may be silent.
    var seconds: Int64 = 60
    /// For requests that only read.
    package var backoff = Backoff.patient
    /// It is our own server, which lists versions and delete markers in their true order, whatever their times are.
    package var listsInOrder = false

    package init(
        _ url: ServiceURL, region: String, accessKey: String, secretKey: String, authorityFile: String?
    ) async throws(S3Failure) {
        let keys = try await ClientKeys(access: .text(accessKey), secret: .text(secretKey))
        try await self.init(url, hostedBucket: nil, region: region, keys: keys, authorityFile: authorityFile)
    }

    /// - Parameter hostedBucket: for the virtual-hosted style, the bucket of all requests; nil: path style.
    package init(
        _ url: ServiceURL, hostedBucket: String?, region: String, keys: ClientKeys, authorityFile: String?,
        policy: OutboundPolicy = .current
    ) async throws(S3Failure) {
        // As it was written: a proxy may drop a port that is the default.
        let host = (hostedBucket.map { "\($0)." } ?? "") + String(url.name.prefix { $0 != "/" })
        var origin = url
        // Names below localhost mean this machine (RFC 6761, section 6.3), which not every resolver knows.
        if hostedBucket != nil, url.address.host != "localhost" {
            guard let hosted = try? ServiceURL(s3Endpoint: "\(url.isSecure ? "https" : "http")://\(host)") else {
                throw S3Failure("'\(host)' is not a host name")
            }
            origin = hosted
        }
        do { web = try await WebClient(origin, authorityFile: authorityFile, policy: policy) } catch {
            throw S3Failure("The certificates for \(url) cannot be used: \(error)")
        }
        (self.host, isVirtualHosted, self.region, self.keys) = (host, hostedBucket != nil, region, keys)
    }

    /// The head of a successful answer, whose body is still to be read.
    package func open(_ request: Request) async throws -> (headers: HTTPHeaders, body: Body) {
        try await repeating(request) { try await openOnce(request, content: nil) }
    }

    private func repeating<Value>(_ request: Request, _ attempt: () async throws -> Value) async throws -> Value {
        request.onlyReads ? try await retrying(with: backoff, attempt) : try await attempt()
    }

    private func openOnce(_ request: Request, content: (any StreamedContent)?) async throws -> (
        headers: HTTPHeaders, body: Body
    ) {
        try await keys.signing(mayRepeat: content == nil) { try await open(request, content: content, with: $0) }
    }

    private func open(
        _ request: Request, content: (any StreamedContent)?, with credentials: ClientKeys.Credentials
    ) async throws -> (headers: HTTPHeaders, body: Body) {
        try Task.checkCancellation()
        var rest = request.payload ?? ByteBuffer(bytes: request.body)
        let byteCount = content?.byteCount ?? UInt64(rest.readableBytes)
        let isWhole = (1...Self.wholeByteCountMax).contains(byteCount)
        if isWhole, let content {
            while rest.readableBytes <= byteCount, let bytes = try await content.next() { rest.writeImmutableBuffer(bytes) }
            guard rest.readableBytes == byteCount else { throw S3Failure("the body differs from its declared length") }
        }
        let asked = signed(request, with: credentials, streamedByteCount: content?.byteCount)
        let exchange = try await reaching(nil) {
            try await web.begin(asked, body: isWhole ? rest : nil, seconds: request.seconds ?? seconds)
        }
        let head = try await reaching(exchange) {
            if isWhole { return try await exchange.answer() }
            do {
                while rest.readableBytes > 0, let piece = rest.readSlice(length: min(rest.readableBytes, Self.pieceByteCount)) {
                    try await exchange.write(piece)
                }
                while let bytes = try await content?.next() { try await exchange.write(bytes) }
            } catch is WebClient.Failure {
                // A server that refuses a request closes the connection, and may have said why.
            }
            return try await exchange.answer()
        }
        let body = Body(exchange, of: self)
        if (200..<300).contains(head.status.code) { return (head.headers, body) }
        throw S3Failure(
            server: "\(web.url)", status: head.status.code, headers: head.headers, body: try await collect(body))
    }

    /// - Parameter content: in place of the request's own body.
    @discardableResult
    package func send(_ request: Request, content: (any StreamedContent)? = nil) async throws -> (
        headers: HTTPHeaders, body: [UInt8]
    ) {
        try await repeating(request) {
            let (headers, body) = try await openOnce(request, content: content)
            return (headers, try await collect(body))
        }
    }

    /// - Parameter root: what another server says with the status 200 must not pass for an empty list.
    package func document(_ root: String, or aliases: [String] = [], _ request: Request) async throws -> XMLElement {
        try await repeating(request) {
            let (headers, body) = try await openOnce(request, content: nil)
            return try await document(root, or: aliases, in: collect(body), headers)
        }
    }

    /// One attempt at a request whose answer may drip, because the server sends white space until it knows the outcome.
    func slowDocument(_ root: String, _ request: Request, timeMax: Duration) async throws -> (HTTPHeaders, XMLElement) {
        let (headers, body) = try await openOnce(request, content: nil)
        body.pace.withLock { $0 = Pace(period: timeMax) }
        return (headers, try await document(root, or: [], in: collect(body), headers))
    }

    private func document(_ root: String, or aliases: [String], in bytes: [UInt8], _ headers: HTTPHeaders) async throws
        -> XMLElement
    {
        // Off the event loop of a server's request.
        let document = await Task.detached(operation: { XMLElement(answer: bytes) }).value
        if let document, document.name == root || aliases.contains(document.name) {
            if root == "ListBucketResult" || root == "ListVersionsResult" { try Self.requireWhole(listing: document) }
            return document
        }
        // AWS sends the status of a slow request, such as a bulk deletion, before it knows the outcome.
        if document?.name == "Error" { throw S3Failure(server: "\(web.url)", status: 200, headers: headers, body: bytes) }
        // An answer without a length may have been cut off.
        let isCut = document == nil && Array(bytes.prefix(256)).text.contains("<\(root)")
        throw S3Failure("the response is not a valid \(root)", kind: isCut ? .unreachable : .unusable)
    }

    private static func requireWhole(listing: XMLElement) throws(S3Failure) {
        guard listing.value("IsTruncated").flatMap({ Bool($0) }) != nil else {
            throw S3Failure("the listing does not say whether it is complete")
        }
        let count = listing.children.count { ["Contents", "CommonPrefixes", "Version", "DeleteMarker"].contains($0.name) }
        // Some servers count too few, which hides nothing.
        guard listing.child("Error") == nil, listing.value("KeyCount").flatMap({ Int($0) }) ?? 0 <= count else {
            throw S3Failure("the listing lacks some of its entries", kind: .inconsistent)
        }
    }

    /// Nil: the bucket has none, or the server does not know of such a thing.
    package func setting(_ name: String, of bucket: String) async throws -> [UInt8]? {
        do {
            let document = try await send(.init(bucket: bucket, query: [name: ""])).body
            if ["html", "error"].contains((try? XMLReader.read(document))?.name.lowercased()) {
                throw S3Failure("the response is not the bucket's \(name) setting")
            }
            return document.isEmpty ? nil : document
        } catch let error as S3Failure
            where error.isUnsupported || [404, 405].contains(error.status) && error.code != "NoSuchBucket"
        {
            // The page of a proxy that has lost its server says nothing about the bucket.
            if error.isForeign || error.status == 404 && error.code.isEmpty { throw error }
            return nil
        }
    }

    private func collect(_ body: Body) async throws -> [UInt8] {
        var all: [UInt8] = []
        while let bytes = try await body.read() {
            all += bytes.readableBytesView
            guard all.count <= Self.documentByteCountMax else { throw S3Failure("the response is too long") }
        }
        return all
    }

    /// - Parameter exchange: ends when the task is cancelled.
    private func reaching<Value>(_ exchange: WebClient.Exchange?, _ body: () async throws -> Value) async throws -> Value {
        do {
            return try await withTaskCancellationHandler {
                try await body()
            } onCancel: {
                exchange?.expire()
            }
        } catch let failure as WebClient.Failure {
            try Task.checkCancellation()
            throw unreachable("\(failure)", isTimeout: failure.cause == .timedOut && failure.mayHaveArrived)
        }
    }

    private func unreachable(_ reason: String, isTimeout: Bool) -> S3Failure {
        var failure = S3Failure("\(web.url): \(reason)", kind: .unreachable)
        failure.isTimeout = isTimeout
        return failure
    }

    /// As a query or a form, in the order that is signed.
    package static func encoded(_ parameters: [String: String?]) -> String {
        RequestSigner.encoded(RequestSigner.parameters(parameters))
    }

    private func signed(_ request: Request, with credentials: ClientKeys.Credentials, streamedByteCount: UInt64?)
        -> HTTPRequestHead
    {
        var path = Array((isVirtualHosted ? "/" : "/\(request.bucket)").utf8)
        if let key = request.key {
            if !isVirtualHosted { path.append(UInt8(ascii: "/")) }
            path += key.bytes
        }
        let unhashedByteCount = streamedByteCount ?? request.payload.map { UInt64($0.readableBytes) }
        var fields = request.headers.compactMapValues { $0 }
        var hash = fields["x-amz-content-sha256"] ?? RequestSigner.unsignedPayload
        if unhashedByteCount == nil { hash = Hexadecimal.encode(SHA256.hash(data: request.body)).text }
        fields["host"] = host
        // The server may be one of ours with weak default levels. Others ignore these headers.
        if request.service == "s3" {
            if request.onlyReads {
                fields["x-rustfs-read-consistency"] = "linearizable"
            } else {
                fields["x-rustfs-write-consistency"] = "strong"
            }
        }
        if !request.body.isEmpty { fields["content-md5"] = Base64.encode(Array(Insecure.MD5.hash(data: request.body))) }
        var headers = HTTPHeaders(fields.map { ($0.key, $0.value) })
        let query = RequestSigner.parameters(request.query)
        let signer = RequestSigner(
            accessKey: credentials.access, secretKey: credentials.secret, token: credentials.token, region: region,
            service: request.service,
            nowMilliseconds: LocalEngineConfiguration.systemClock())
        signer.sign(&headers, method: request.method, path: path, query: query, payloadHash: hash)
        headers.add(name: "user-agent", value: "rustfs-metadata")
        if request.method == .PUT || request.method == .POST {
            headers.add(name: "content-length", value: "\(unhashedByteCount ?? UInt64(request.body.count))")
        }
        let target = PathEscape.encode(path) + (query.isEmpty ? "" : "?\(RequestSigner.encoded(query))")
        return HTTPRequestHead(version: .http1_1, method: request.method, uri: target, headers: headers)
    }
}
