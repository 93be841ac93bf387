package import MetadataState
import NIOHTTP1
import S3API
package import S3Requests
import SharedOperations
import TextFormats

extension SourceObject {
    package init(_ client: S3Client, bucket: String, listed: SourceVersion) async throws {
        try await self.init(client, bucket: bucket, key: listed.key, version: listed.id)
        // Only a listing has the milliseconds, but the object may have been replaced since.
        if listed.modifiedMilliseconds / 1000 == head.modifiedMilliseconds / 1000 {
            keptMilliseconds = listed.modifiedMilliseconds
        }
    }

    /// - Parameter version: nil: the newest.
    package init(_ client: S3Client, bucket: String, key: ObjectKey, version: String?) async throws {
        let origin = try await ServerOrigin(client, bucket: bucket, key: key, version: version)
        self.init(origin.head, tagging: origin.tagging, origin: origin)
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
}

/// A version at another S3 server, any of whose answers may be wrong.
private struct ServerOrigin: ObjectOrigin {
    private let client: S3Client
    private let name: (bucket: String, key: ObjectKey, version: String?)
    /// Asks for these very bytes.
    private var request: S3Client.Request
    let head: SourceHead
    private(set) var tagging: String?

    var backoff: Backoff { client.backoff }
    private var size: UInt64 { head.size }
    private var etag: EntityTag { head.etag }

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
        head = try SourceHead(found)
        request.headers["if-match"] = head.tag
        tagging = try Self.text(of: try await tags(), countedIn: found)
    }

    /// Not every server tells in its headers whether there are tags, and policies depend on them.
    private func tags() async throws -> [ResourceTag] {
        try await client.tags(of: name.key, version: name.version, in: name.bucket)
    }

    /// - Returns: nil if there are no tags.
    private static func text(of tags: [ResourceTag], countedIn found: HTTPHeaders) throws -> String? {
        guard tags.count >= found.first(name: "x-amz-tagging-count").flatMap({ Int($0) }) ?? 0 else {
            throw MigrationError("the source counts more tags than it returns", kind: .unreachable)
        }
        return tags.sortedHeaderText
    }

    func confirm() async throws {
        let again = try await ServerOrigin(client, bucket: name.bucket, key: name.key, version: name.version)
        guard agrees(with: again.head, tags: again.tagging) else { throw Self.difference }
    }

    private func agrees(with other: SourceHead, tags: String?) -> Bool {
        // Some servers count `Expires` from the time of the request.
        other.metadata.filter { $0.key != "expires" } == head.metadata.filter { $0.key != "expires" }
            && tags == tagging && other.modifiedMilliseconds == head.modifiedMilliseconds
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
    func requireVisibleLock(at milliseconds: UInt64) async throws {
        for (name, isKnown) in [("retention", head.lock.retention != nil), ("legal-hold", head.lock.legalHold != .unset)]
        where !isKnown {
            var asking = request
            asking.query[name] = ""
            asking.headers = [:]
            let body: [UInt8]
            do {
                let answer = try await client.send(asking)
                // A server that has no locks may ignore the query, and send the object.
                if answer.headers.first(name: "etag") == head.tag, answer.body.count == head.size { continue }
                body = answer.body
            } catch let error as MigrationError where !error.isTransient {
                // These say nothing about the lock.
                if error.status == 404, ["", "NoSuchKey", "NoSuchVersion", "NoSuchBucket"].contains(error.code) { throw error }
                guard error.status == 403 else { continue }
                throw MigrationError(
                    "its lock is unknown: the source's key needs s3:GetObjectRetention and s3:GetObjectLegalHold")
            }
            if try SourceLock.isInForce(name, body, at: milliseconds) {
                throw MigrationError("it has a \(name) that the source left out of its headers", kind: .unreachable)
            }
        }
    }

    func open(_ range: Range<UInt64>) async throws -> BytePieces { try await get(range).body.read }

    /// The GET's own headers are the second answer.
    func openConfirming() async throws -> BytePieces {
        async let asking = tags()
        let (found, body) = try await get(0..<size)
        let again = try Self.text(of: try await asking, countedIn: found)
        guard again == tagging else { throw Self.difference }
        // A server may always give a GET other headers than a HEAD.
        if (try? SourceHead(found)).map({ agrees(with: $0, tags: again) }) != true { try await confirm() }
        return body.read
    }

    private func get(_ range: Range<UInt64>) async throws -> (headers: HTTPHeaders, body: S3Client.Body) {
        var request = request
        let span = range == 0..<size ? nil : "\(range.lowerBound)-\(range.upperBound - 1)"
        request.headers["range"] = span.map { "bytes=\($0)" }
        let (found, body) = try await client.open(request)
        guard EntityTag(ofSource: found.first(name: "etag") ?? "") == etag,
            span == nil || found.first(name: "content-range") == span.map({ "bytes \($0)/\(size)" })
        else { throw MigrationError("the response does not match the requested ETag or range") }
        return (found, body)
    }

    func partSizes() async throws -> [UInt64]? {
        var (sizes, asking) = ([UInt64](), request)
        asking.method = .HEAD
        for number in 1...etag.partCount {
            asking.query["partNumber"] = "\(number)"
            let found: HTTPHeaders
            do { found = try await client.send(asking).headers } catch let error as MigrationError where !error.isTransient {
                return nil
            }
            // A server that ignores the query gives the whole size each time.
            guard let count = found.first(name: "content-length").flatMap(SourceHead.size), count < size else { return nil }
            sizes.append(count)
        }
        return sizes
    }
}

extension ObjectKey {
    /// To a server that takes keys for paths. MinIO answers for `/a` with `a`.
    fileprivate var mayNameAnother: Bool {
        let steps = bytes.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        return steps.contains { $0.allSatisfy { $0 == UInt8(ascii: ".") } } || bytes.contains(UInt8(ascii: "\\"))
            || isMinIOFolderName
    }

    /// MinIO stores `a/` as `a__XLDIR__`, so the two are one object there.
    package var isMinIOFolderName: Bool { bytes.reversed().starts(with: "__XLDIR__".utf8.reversed()) }
}
