import Authorization
import Crypto
import Foundation
package import MetadataState
import NIOHTTP1
import S3API
package import S3Requests
import SharedOperations
import TextFormats

/// A version of an object at another server.
package struct SourceObject: Sendable {
    private let client: S3Client
    private let name: (bucket: String, key: ObjectKey, version: String?)
    /// Asks for these very bytes.
    private var request: S3Client.Request
    package let head: SourceHead
    /// Metadata and tags, as PutObject takes them.
    package private(set) var headers: [String: String]
    /// The modification time of its copy; nil: the time of copying.
    package var keptMilliseconds: UInt64?
    /// When it was looked up.
    package let seenMilliseconds = S3ServiceConfiguration.systemClock()

    package var size: UInt64 { head.size }
    package var etag: EntityTag { head.etag }
    package var activeRetention: Retention? {
        head.lock.retention.flatMap { $0.untilMilliseconds > seenMilliseconds ? $0 : nil }
    }
    package var isLocked: Bool { activeRetention != nil || head.lock.legalHold == .on }

    package init(_ client: S3Client, bucket: String, listed: SourceVersion) async throws {
        try await self.init(client, bucket: bucket, key: listed.key, version: listed.id)
        // Only a listing has the milliseconds, but the object may have been replaced since.
        if listed.modifiedMilliseconds / 1000 == head.modifiedMilliseconds / 1000 {
            keptMilliseconds = listed.modifiedMilliseconds
        }
    }

    /// - Parameter version: nil: the newest.
    init(_ client: S3Client, bucket: String, key: ObjectKey, version: String?) async throws {
        self.client = client
        name = (bucket, key, version)
        request = S3Client.Request(bucket: bucket, key: key, query: ["versionId": version])
        var asking = request
        asking.method = .HEAD
        asking.headers["x-amz-checksum-mode"] = "ENABLED"
        let found: HTTPHeaders
        do { found = try await client.send(asking).headers } catch let error as MigrationError
            where (400..<500).contains(error.status) && !error.isTransient
        {
            // Only the answer to a GET says why: a missing bucket is no missing key.
            found = try await Self.headers(ofGet: request, client)
        }
        let head = try SourceHead(found)
        self.head = head
        headers = head.metadata
        keptMilliseconds = head.modifiedMilliseconds
        request.headers["if-match"] = head.tag
        headers["x-amz-tagging"] = try Self.text(of: try await tags(), countedIn: found)
    }

    /// Not every server tells in its headers whether there are tags, and policies depend on them.
    private func tags() async throws -> [ResourceTag] {
        let tagging = S3Client.Request(bucket: name.bucket, key: name.key, query: ["versionId": name.version, "tagging": ""])
        do {
            return try await (client.document("Tagging", tagging).child("TagSet")?.children ?? [])
                .map { ResourceTag(key: $0.child("Key")?.text ?? "", value: $0.child("Value")?.text ?? "") }
        } catch let error as MigrationError where error.status == 501 { return [] }
    }

    /// - Returns: nil if there are no tags.
    private static func text(of tags: [ResourceTag], countedIn found: HTTPHeaders) throws -> String? {
        guard tags.count >= found.first(name: "x-amz-tagging-count").flatMap({ Int($0) }) ?? 0 else {
            throw MigrationError("the source counts more tags than it returns", kind: .unreachable)
        }
        return tags.isEmpty ? nil : tags.sorted { $0.key < $1.key }.headerText
    }

    /// Looks it up again, because no checksum covers its metadata, tags, time, lock and encryption.
    package func confirm() async throws {
        let again = try await SourceObject(client, bucket: name.bucket, key: name.key, version: name.version)
        guard agrees(with: again.head, tags: again.headers["x-amz-tagging"]) else { throw Self.difference }
    }

    private func agrees(with other: SourceHead, tags: String?) -> Bool {
        // Some servers count `Expires` from the time of the request.
        other.metadata.filter { $0.key != "expires" } == head.metadata.filter { $0.key != "expires" }
            && tags == headers["x-amz-tagging"] && other.modifiedMilliseconds == head.modifiedMilliseconds
            && other.lock == head.lock && other.encryption == head.encryption
    }

    private static var difference: MigrationError {
        MigrationError("two answers of the source about it differ", kind: .unreachable)
    }

    private static func headers(ofGet request: S3Client.Request, _ client: S3Client) async throws -> HTTPHeaders {
        do { return try await client.open(request).headers } catch let error as MigrationError
            where error.status == 400 && error.description.contains("a form of Server Side Encryption")
        {
            throw MigrationError("it is encrypted with a customer-provided key (SSE-C): copy it with a client that has the key")
        }
    }

    /// A server silently leaves a lock out of its headers if the caller may not see it. Only asking for it tells.
    package func requireVisibleLock() async throws {
        for (name, isKnown) in [("retention", head.lock.retention != nil), ("legal-hold", head.lock.legalHold != .unset)]
        where !isKnown {
            var asking = request
            asking.query[name] = ""
            asking.headers = [:]
            let body: [UInt8]
            do {
                let answer = try await client.send(asking)
                // A server that has no locks may ignore the query, and send the object.
                if answer.headers.first(name: "etag") == head.tag, answer.body.count == size { continue }
                body = answer.body
            } catch let error as MigrationError where !error.isTransient {
                // These say nothing about the lock.
                if error.status == 404, ["", "NoSuchKey", "NoSuchVersion", "NoSuchBucket"].contains(error.code) { throw error }
                guard error.status == 403 else { continue }
                throw MigrationError(
                    "its lock is unknown: the source's key needs s3:GetObjectRetention and s3:GetObjectLegalHold")
            }
            if try SourceLock.isInForce(name, body, at: seenMilliseconds) {
                throw MigrationError("it has a \(name) that the source left out of its headers", kind: .unreachable)
            }
        }
    }

    /// The newest version; nil: the server says that there is none.
    package static func find(_ client: S3Client, bucket: String, key: ObjectKey) async throws -> SourceObject? {
        // Rights and deletions are those of the key that was asked for, so no other one must answer for it.
        if key.mayNameAnother, try await !client.lists(key, in: bucket) { return nil }
        do { return try await SourceObject(client, bucket: bucket, key: key, version: nil) } catch let error as MigrationError
            where error.code == "NoSuchKey" || error.isImpossibleKey
        {
            return nil
        }
    }

    package func attributes() throws -> StoredAttributes {
        do throws(S3Error) {
            return try StoredAttributes(HTTPHeaders(headers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }))
        } catch {
            throw MigrationError("\(error.code): \(error.message)")
        }
    }

    func bytes(
        _ range: Range<UInt64>, checks: SourceBytes.Checks = .init(), progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) async throws -> SourceBytes {
        SourceBytes(try await open(range).body, byteCount: UInt64(range.count), checks: checks, progress: progress)
    }

    /// Begins to read all of it, with the guarantees of `confirm`. The GET's own headers are the second answer.
    private func openConfirming() async throws -> S3Client.Body {
        async let asking = tags()
        let (found, body) = try await open(0..<size)
        let again = try Self.text(of: try await asking, countedIn: found)
        guard again == headers["x-amz-tagging"] else { throw Self.difference }
        // A server may always give a GET other headers than a HEAD.
        if (try? SourceHead(found)).map({ agrees(with: $0, tags: again) }) != true { try await confirm() }
        return body
    }

    private func open(_ range: Range<UInt64>) async throws -> (headers: HTTPHeaders, body: S3Client.Body) {
        var request = request
        let span = range == 0..<size ? nil : "\(range.lowerBound)-\(range.upperBound - 1)"
        request.headers["range"] = span.map { "bytes=\($0)" }
        let (found, body) = try await client.open(request)
        guard EntityTag(ofSource: found.first(name: "etag") ?? "") == etag,
            span == nil || found.first(name: "content-range") == span.map({ "bytes \($0)/\(size)" })
        else { throw MigrationError("the response does not match the requested ETag or range") }
        return (found, body)
    }

    /// Reads all of it, or of the range.
    package func md5(of range: Range<UInt64>? = nil) async throws -> EntityTag {
        let all = try await bytes(range ?? 0..<size)
        while try await all.next() != nil {}
        return await all.md5
    }

    /// Copies it in the parts that it was uploaded in, so that the copy has the same ETag. With wrong bytes it never appears.
    /// Nothing is written before the source has confirmed its first answer.
    /// A locked copy cannot be taken back, so without a checksum its bytes must come the same way twice.
    /// - Returns: whether the source has a checksum to compare with.
    package func copy<Target: CopyTarget>(to target: Target, progress: @escaping @Sendable (Int) -> Void = { _ in })
        async throws
        -> Bool
    {
        _ = try attributes()
        if etag.partCount == 0, size <= SourceHead.partByteCounts.upperBound {
            return try await copyWhole(to: target, progress)
        }
        try await confirm()
        let original = try await originalParts()
        let upload = try await target.beginUpload(self)
        do {
            let ranges = original ?? evenParts
            var (parts, sum) = ([EntityTag](), PartsChecksum(head.checksum, areOriginal: original != nil))
            var stored: [Target.Part] = []
            for range in ranges {
                try await retrying(with: client.backoff) {
                    let part = try await bytes(range, checks: .init(summer: sum.nextSummer), progress: progress)
                    stored.append(try await target.putPart(UInt16(parts.count + 1), part, of: upload))
                    parts.append(await part.md5)
                    sum.add(await part.summer)
                }
            }
            let isChecked = try check(parts, areOriginal: original != nil, sum)
            if !isChecked, target.locks(self) || head.digest == .likely && original != nil && etag.partCount > 1 {
                for (range, part) in zip(ranges, parts) {
                    guard try await md5(of: range) == part else { throw MigrationError.mismatch }
                }
            }
            try await target.complete(upload, stored, of: self)
            return isChecked
        } catch {
            // In a task of its own, because this one may be cancelled.
            await Task { await target.abort(upload) }.value
            throw error
        }
    }

    private func copyWhole(to target: some CopyTarget, _ progress: @escaping @Sendable (Int) -> Void) async throws -> Bool {
        var checks = SourceBytes.Checks(summer: ContentHasher(md5: false, checksum: head.checksum?.algorithm))
        checks.checksum = head.checksum
        if head.digest == .certain || head.digest == .likely && head.checksum == nil { checks.md5 = etag }
        let isChecked = checks.md5 != nil || checks.checksum != nil
        if !isChecked, target.locks(self) { checks.md5 = try await md5() }
        let first = SourceBytes(try await openConfirming(), byteCount: size, checks: checks, progress: progress)
        do { try await target.put(self, first) } catch {
            guard head.digest == .likely, checks.md5 != nil, await first.hasMismatched else { throw error }
            // Either the tag is no MD5, or the bytes were damaged on their way. Then they do not come the same way twice.
            checks.md5 = await first.md5
            try await target.put(self, try await bytes(0..<size, checks: checks, progress: progress))
            return false
        }
        return isChecked
    }

    /// - Returns: whether the source has a checksum to compare with.
    private func check(_ parts: [EntityTag], areOriginal: Bool, _ sum: PartsChecksum) throws -> Bool {
        if etag == EntityTag(md5: Array(Insecure.MD5.hash(data: parts.flatMap(\.digest))), partCount: UInt16(parts.count)) {
            return true
        }
        if let matches = sum.matches {
            guard matches else { throw MigrationError.mismatch }
            return true
        }
        // MinIO with `--no-compat` gives objects of one piece a random tag that ends in -1.
        guard head.digest != .absent, areOriginal, etag.partCount > 1 else { return false }
        guard head.digest == .likely else { throw MigrationError.mismatch }
        return false
    }

    private var evenParts: [Range<UInt64>] {
        let step = max(64 << 20, size / SourceHead.partCountMax + 1)
        return stride(from: 0, to: max(size, 1), by: Int(step)).map { $0..<min($0 + step, size) }
    }

    /// Nil: the server does not tell them, or they could not be parts here.
    private func originalParts() async throws -> [Range<UInt64>]? {
        guard (2...SourceHead.partCountMax).contains(UInt64(etag.partCount)) else {
            return size <= SourceHead.partByteCounts.upperBound ? [0..<size] : nil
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
            guard let count = found.first(name: "content-length").flatMap(SourceHead.size), count <= size - end,
                count <= SourceHead.partByteCounts.upperBound,
                count >= (number == etag.partCount ? 1 : SourceHead.partByteCounts.lowerBound)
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
package protocol CopyTarget: Sendable {
    associatedtype Upload: Sendable
    associatedtype Part: Sendable

    /// Whether the copy is made with a lock.
    func locks(_ object: SourceObject) -> Bool
    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws
    func beginUpload(_ object: SourceObject) async throws -> Upload
    func putPart(_ number: UInt16, _ bytes: SourceBytes, of upload: Upload) async throws -> Part
    func complete(_ upload: Upload, _ parts: [Part], of object: SourceObject) async throws
    func abort(_ upload: Upload) async
}
