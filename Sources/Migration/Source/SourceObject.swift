import Crypto
import Metadata
import NIOCore
import NIOHTTP1
import S3API
import WebRequests

/// A version of an object at another server.
struct SourceObject: Sendable {
    private static let keptHeaders: Set = [
        "content-type", "cache-control", "content-disposition", "content-encoding", "content-language", "expires",
        "x-amz-website-redirect-location",
    ]
    /// S3's limits for all parts but the last one. No object of one piece is larger.
    private static let partByteCounts: ClosedRange<UInt64> = (5 << 20)...(5 << 30)
    private static let partCountMax: UInt64 = 10_000

    private let client: S3Client
    /// Asks for these very bytes.
    private var request: S3Client.Request
    let size: UInt64
    let etag: ETag
    let modifiedMilliseconds: UInt64
    /// The ETag is made of the bytes as ours are. That of an encrypted object need not be.
    private let hasDigest: Bool
    /// Metadata and tags, as PutObject takes them.
    private(set) var headers: [String: String] = [:]

    static func size(_ text: String) -> UInt64? {
        UInt64(text).flatMap { $0 <= partCountMax * partByteCounts.upperBound ? $0 : nil }
    }

    /// - Parameter version: nil: the newest.
    init(_ client: S3Client, bucket: String, key: ObjectKey, version: String?) async throws {
        self.client = client
        request = S3Client.Request(bucket: bucket, key: key, query: ["versionId": version])
        var (head, tagging) = (request, request)
        head.method = .HEAD
        let found: HTTPHeaders
        do { found = try await client.send(head).headers } catch let error as MigrationError
            where (400..<500).contains(error.status)
        {
            // Only the answer to a GET says why: a missing bucket is no missing key.
            found = try await client.open(request).headers
        }
        guard let size = found.first(name: "content-length").flatMap(Self.size), let tag = found.first(name: "etag"),
            let modified = found.first(name: "last-modified").flatMap(HTTPDate.milliseconds)
        else { throw MigrationError("the object has no valid size, ETag or time") }
        (self.size, etag, modifiedMilliseconds) = (size, ETag(ofSource: tag), modified)
        hasDigest = ETagMatch(text: tag) != .foreign && !found.contains(name: "x-amz-server-side-encryption")
        request.headers["if-match"] = tag
        for (name, value) in found {
            let name = name.lowercased()
            guard Self.keptHeaders.contains(name) || name.hasPrefix("x-amz-meta-") else { continue }
            headers[name] = headers[name].map { "\($0),\(value)" } ?? value
        }
        // As a copy has them. Some servers keep the encoding of the upload.
        headers["content-type"] = headers["content-type"] ?? "binary/octet-stream"
        headers["content-encoding"] = headers["content-encoding"]?.split(separator: ",")
            .filter { $0.drop { $0 == " " } != "aws-chunked" }.joined(separator: ",")
        headers = headers.filter { !$0.value.isEmpty || !Self.keptHeaders.contains($0.key) }
        // Not every server tells in its headers whether there are tags, and policies depend on them.
        tagging.query["tagging"] = ""
        do {
            let tags = try await client.document("Tagging", tagging).child("TagSet")?.children ?? []
            if tags.isEmpty { return }
            headers["x-amz-tagging"] =
                tags.map { ResourceTag(key: $0.child("Key")?.text ?? "", value: $0.child("Value")?.text ?? "") }
                .sorted { $0.key < $1.key }.headerText
        } catch let error as MigrationError where error.status == 501 {}
    }

    /// The newest version; nil: the server says that there is none.
    static func find(_ client: S3Client, bucket: String, key: ObjectKey) async throws -> SourceObject? {
        // Rights and deletions are those of the key that was asked for, so no other one must answer for it.
        if key.mayNameAnother {
            // Asked for one key, MinIO looks the prefix up as an object, and repeats it.
            var listing = SourceListing(
                client, bucket: bucket, withVersions: false, query: ["prefix": key.description, "max-keys": "2"])
            guard try await listing.nextKey() == key else { return nil }
        }
        do { return try await SourceObject(client, bucket: bucket, key: key, version: nil) } catch let error as MigrationError
            where error.code == "NoSuchKey" || error.isImpossibleKey
        {
            return nil
        }
    }

    func attributes() throws -> ObjectAttributes {
        do throws(S3Error) {
            return try ObjectAttributes(HTTPHeaders(headers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }))
        } catch {
            throw MigrationError("\(error.code): \(error.message)")
        }
    }

    /// - Parameter hashes: whether their MD5 is wanted.
    func bytes(
        _ range: Range<UInt64>, hashes: Bool = true, expecting digest: ETag? = nil,
        progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) async throws -> SourceBytes {
        var request = request
        let span = range == 0..<size ? nil : "\(range.lowerBound)-\(range.upperBound - 1)"
        request.headers["range"] = span.map { "bytes=\($0)" }
        let (found, exchange) = try await client.open(request)
        guard ETag(ofSource: found.first(name: "etag") ?? "") == etag,
            span == nil || found.first(name: "content-range") == span.map({ "bytes \($0)/\(size)" })
        else { throw MigrationError("other bytes came than were asked for") }
        return SourceBytes(byteCount: UInt64(range.count), hashes: hashes, expected: digest, progress: progress) { [client] in
            try await client.reaching { try await exchange.read() }
        }
    }

    /// Reads all of it.
    func md5() async throws -> ETag {
        let all = try await bytes(0..<size)
        while try await all.next() != nil {}
        return await all.md5
    }

    /// Copies it in the parts that it was uploaded in, so that the copy has the same ETag. With another one it never appears.
    /// - Returns: whether the source has a checksum to compare with.
    func copy(to target: some CopyTarget, progress: @escaping @Sendable (Int) -> Void = { _ in }) async throws -> Bool {
        _ = try attributes()
        if etag.partCount == 0, size <= Self.partByteCounts.upperBound {
            try await target.put(self, try await bytes(0..<size, expecting: hasDigest ? etag : nil, progress: progress))
            return hasDigest
        }
        let original = try await originalParts()
        let upload = try await target.beginUpload(self)
        do {
            var parts: [ETag] = []
            for range in original ?? evenParts {
                try await retrying {
                    let part = try await bytes(range, progress: progress)
                    try await target.putPart(UInt16(parts.count + 1), part, of: upload)
                    parts.append(await part.md5)
                }
            }
            let isSame =
                etag == ETag(md5: Array(Insecure.MD5.hash(data: parts.flatMap(\.digest))), partCount: UInt16(parts.count))
            // MinIO with `--no-compat` gives objects of one piece a random tag that ends in -1.
            if !isSame, hasDigest, original != nil, etag.partCount > 1 { throw MigrationError.mismatch }
            try await target.complete(upload, parts)
            return isSame
        } catch {
            await target.abort(upload)
            throw error
        }
    }

    private var evenParts: [Range<UInt64>] {
        let step = max(64 << 20, size / Self.partCountMax + 1)
        return stride(from: 0, to: max(size, 1), by: Int(step)).map { $0..<min($0 + step, size) }
    }

    /// Nil: the server does not tell them, or they could not be parts here.
    private func originalParts() async throws -> [Range<UInt64>]? {
        guard (2...Self.partCountMax).contains(UInt64(etag.partCount)) else {
            return size <= Self.partByteCounts.upperBound ? [0..<size] : nil
        }
        var (parts, end) = ([Range<UInt64>](), UInt64(0))
        var head = request
        head.method = .HEAD
        for number in 1...etag.partCount {
            head.query["partNumber"] = "\(number)"
            let found: HTTPHeaders
            do { found = try await client.send(head).headers } catch let error as MigrationError where !error.isTransient {
                return nil
            }
            guard let count = found.first(name: "content-length").flatMap(Self.size), count <= size - end,
                count <= Self.partByteCounts.upperBound,
                count >= (number == etag.partCount ? 1 : Self.partByteCounts.lowerBound)
            else { return nil }
            parts.append(end..<end + count)
            end += count
        }
        return end == size ? parts : nil
    }
}

extension ObjectKey {
    /// To a server that takes keys for paths. MinIO answers for `/a` with `a`, and for `a__XLDIR__` with `a/`.
    fileprivate var mayNameAnother: Bool {
        let steps = bytes.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        return steps.contains { $0.allSatisfy { $0 == UInt8(ascii: ".") } } || bytes.contains(UInt8(ascii: "\\"))
            || bytes.reversed().starts(with: "__XLDIR__".utf8.reversed())
    }
}

/// Where one version is copied to: our S3 endpoint, or the engine.
protocol CopyTarget: Sendable {
    associatedtype Upload: Sendable

    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws
    func beginUpload(_ object: SourceObject) async throws -> Upload
    func putPart(_ number: UInt16, _ bytes: SourceBytes, of upload: Upload) async throws
    func complete(_ upload: Upload, _ parts: [ETag]) async throws
    func abort(_ upload: Upload) async
}

/// Bytes on their way from the source. The last ones are given only if all were right, so that nobody completes a wrong copy.
actor SourceBytes {
    let byteCount: UInt64
    let expected: ETag?
    private let progress: @Sendable (Int) -> Void
    private let read: @Sendable () async throws -> ByteBuffer?
    private var hasher: ContentHasher
    private var readCount: UInt64 = 0

    fileprivate init(
        byteCount: UInt64, hashes: Bool, expected: ETag?, progress: @escaping @Sendable (Int) -> Void,
        read: @escaping @Sendable () async throws -> ByteBuffer?
    ) {
        self.byteCount = byteCount
        self.expected = expected
        self.progress = progress
        self.read = read
        hasher = ContentHasher(md5: hashes, checksum: nil)
    }

    /// Of what was given so far.
    var md5: ETag {
        guard let etag = hasher.etag else { preconditionFailure("the MD5 was not asked for") }
        return etag
    }

    func next() async throws -> ByteBuffer? {
        let bytes = try await read()
        if let bytes {
            hasher.update(bytes)
            progress(bytes.readableBytes)
            readCount += UInt64(bytes.readableBytes)
            if readCount < byteCount { return bytes }
        }
        guard readCount == byteCount, try await read() == nil else {
            throw MigrationError("the object has another length than was said", kind: .unreachable)
        }
        if let expected, expected != md5 { throw MigrationError.mismatch }
        return bytes
    }
}

extension MigrationError {
    static let mismatch = MigrationError("the bytes do not match their checksum")
}
