package import Engines
import MetadataState
package import NIOCore
import NIOHTTP1
import Synchronization
import TextFormats

/// A bucket of Ceph's gateway, SeaweedFS, Garage, AWS or another S3 server, as an outside store.
package struct S3OutsideStore: OutsideStore {
    final class Flag: Sendable { let isSet = Atomic(false) }

    /// S3 allows 1,000, but some servers delete them one after another before they answer.
    private static let deletionCountMax = 250
    /// Ends the listing of a server that keeps returning empty pages.
    private static let emptyPageCountMax = 1000

    let client: S3Client
    let bucket: String
    /// Empty, or ends with a slash.
    let root: String
    let checksums = UploadChecksum.Choice()
    /// The server said that the latest upload will expire. It tells even a key that may not read the rules.
    let uploadsExpire = Flag()
    /// The lifecycle rules failed the check when they could last be read.
    let hadHarmfulRule = Flag()
    /// Nil: the server's default.
    var pageKeyCountMax: Int?

    /// - Parameter timeoutSeconds: for which the server may be silent.
    package init(_ client: S3Client, bucket: String, prefix: String, timeoutSeconds: Int64) {
        var client = client
        client.seconds = timeoutSeconds
        client.backoff = .outsideStore(timeout: .seconds(timeoutSeconds))
        self.client = client
        self.bucket = bucket
        root = prefix.split(separator: "/").map { "\($0)/" }.joined()
    }

    package var location: String { "\(bucket)/\(root) at \(client.host)" }

    package func put(_ key: String, _ bytes: ByteBuffer) async throws(OutsideStoreError) {
        let checksum = checksums.current
        // Off the event loop of a server's request.
        let headers = await Task.detached { checksum.headers(for: bytes) }.value
        try await client.classifying {
            try await retrying(with: client.backoff) {
                var sent = headers
                var answer: HTTPHeaders
                do { answer = try await putOnce(key, bytes, headers: sent) } catch let failure as S3Failure
                    where failure.isDamage
                {
                    throw S3Failure("the upload was damaged on its way: \(failure)", kind: .unreachable)
                } catch let failure as S3Failure
                    where checksum != .md5 && (failure.status == 400 && !failure.isTransient || failure.isUnsupported)
                {
                    // A bucket that has been given a default retention may insist on MD5.
                    sent = await Task.detached { UploadChecksum.md5.headers(for: bytes) }.value
                    answer = try await putOnce(key, bytes, headers: sent)
                    checksums.current = .md5
                }
                if !UploadChecksum.isEchoed(in: answer, sent: sent, bytes) {
                    try await confirm(key, byteCount: bytes.readableBytes)
                }
            }
        }
        if checksums.isDue(afterUploading: bytes.readableBytes) { Task.detached { _ = try? await chooseChecksum() } }
    }

    /// Fails as transient if the object is not there, so that it is uploaded again.
    private func confirm(_ key: String, byteCount: Int) async throws {
        let request = S3Client.Request(method: .HEAD, bucket: bucket, key: try ObjectKey(Array((root + key).utf8)))
        do {
            let headers = try await client.send(request).headers
            if headers.contains(name: "etag"), headers.first(name: "content-length") ?? "0" == "\(byteCount)" { return }
        } catch let failure as S3Failure where failure.status == 404 {}
        throw S3Failure("the server acknowledged an upload that it did not keep", kind: .unreachable)
    }

    /// - Returns: the headers of the acknowledgement.
    func putOnce(_ key: String, _ bytes: ByteBuffer, headers: [String: String?]) async throws -> HTTPHeaders {
        var request = S3Client.Request(
            method: .PUT, bucket: bucket, key: try ObjectKey(Array((root + key).utf8)), headers: headers)
        request.headers["content-type"] = "application/octet-stream"
        request.payload = bytes
        let answer = try await client.send(request)
        // Some web servers answer 200 to anything.
        guard answer.headers.contains(name: "etag"), answer.body.text.withoutSurroundingSpace.isEmpty else {
            throw S3Failure("the response to an upload has no ETag, or is a web page; is this an S3 endpoint?")
        }
        // In a versioned bucket, the date may come from a harmless rule for old versions.
        let expires =
            answer.headers["x-amz-expiration"].contains { $0.contains("expiry-date") }
            && !answer.headers.contains(name: "x-amz-version-id")
        uploadsExpire.isSet.store(expires, ordering: .relaxed)
        return answer.headers
    }

    package func get(_ key: String, range: Range<UInt64>?) async throws(OutsideStoreError) -> any OutsideStream {
        try await client.classifying(readsKey: true) { () async throws -> any OutsideStream in
            let download = ResumingDownload(
                client, .init(bucket: bucket, key: try ObjectKey(Array((root + key).utf8))), range: range)
            try await download.start()
            return download
        }
    }

    package func list(prefix: String, after key: String?) async throws(OutsideStoreError) -> OutsidePage {
        try await client.classifying { () async throws -> OutsidePage in
            var request = S3Client.Request(
                bucket: bucket, query: ["list-type": "2", "encoding-type": "url", "prefix": root + prefix])
            if let pageKeyCountMax { request.query["max-keys"] = "\(pageKeyCountMax)" }
            // SeaweedFS lists nothing after a key that comes before the prefix.
            if let key, !key.isEmpty, !key.utf8.lexicographicallyPrecedes(prefix.utf8) {
                request.query["start-after"] = root + key
            }
            for _ in 0..<Self.emptyPageCountMax {
                let document = try await client.document("ListBucketResult", request)
                var page = try OutsidePage(document, root: root, prefix: prefix)
                // In a versioned bucket, SeaweedFS begins with the key that it should start after.
                if let key, page.entries.first?.key == key { page.entries.removeFirst() }
                if page.entries.contains(where: { $0.key == key }) { break }
                if page.isLast || !page.entries.isEmpty { return page }
                guard let token = document.child("NextContinuationToken") else { break }
                request.query["continuation-token"] = token.text
            }
            throw S3Failure("the listing does not advance")
        }
    }

    package func delete(_ keys: [String]) async throws(OutsideStoreError) -> Set<String> {
        try await client.classifying { () async throws -> Set<String> in
            var gone: Set<String> = []
            var failure: (any Error)?
            var usesBulk = true
            for start in stride(from: 0, to: keys.count, by: Self.deletionCountMax) {
                let batch = keys[start...].prefix(Self.deletionCountMax)
                do {
                    if usesBulk, let confirmed = try await delete(batch: batch) {
                        gone.formUnion(confirmed)
                    } else {
                        usesBulk = false
                        try await delete(oneByOne: batch, addingTo: &gone)
                    }
                } catch {
                    failure = error
                    // Keys that cannot be deleted must not hold up the others, but a server that is down gets no more requests.
                    guard (error as? S3Failure)?.isTransient == false else { break }
                }
            }
            if gone.isEmpty, let failure { throw failure }
            return gone
        }
    }

    package func deleteOnce(_ keys: [String]) async throws(OutsideStoreError) -> Set<String> {
        try await client.classifying { () async throws -> Set<String> in
            // A batch would need a fallback, which is a second attempt.
            for key in keys { try await delete(key: key) }
            return Set(keys)
        }
    }

    private func delete(key: String) async throws {
        let request = S3Client.Request(method: .DELETE, bucket: bucket, key: try ObjectKey(Array((root + key).utf8)))
        do {
            let answer = try await client.send(request)
            guard answer.body.isEmpty else { throw S3Failure("the response does not confirm the deletion") }
        } catch let failure as S3Failure where failure.code == "NoSuchKey" {}
    }

    private func delete(oneByOne keys: ArraySlice<String>, addingTo gone: inout Set<String>) async throws {
        var refusal: S3Failure?
        for key in keys {
            do {
                try await retrying(with: client.backoff) { try await delete(key: key) }
                gone.insert(key)
            } catch let failure as S3Failure where failure.isRetained { refusal = failure }
        }
        if let refusal { throw refusal }
    }

    /// - Returns: nil if the keys must be deleted one by one.
    private func delete(batch keys: ArraySlice<String>) async throws -> [String]? {
        let objects = keys.map { key in
            let text = (root + key).replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing(">", with: "&gt;")
            return "<Object><Key>\(text)</Key></Object>"
        }
        let request = S3Client.Request(
            method: .POST, bucket: bucket, query: ["delete": ""], headers: ["content-type": "application/xml"],
            body: Array("<Delete>\(objects.joined())</Delete>".utf8))
        let result: XMLElement
        do {
            result = try await retrying(with: client.backoff) { try await client.document("DeleteResult", request) }
        } catch let failure as S3Failure where failure.isUnsupported || failure.isSlow {
            // Google has no bulk deletion. A batch that takes too long would do so in every round, and hold up all later ones.
            return nil
        }
        // Garage reports a key that did not exist as an error.
        let confirmed = result.children.filter { $0.name == "Deleted" || $0.value("Code") == "NoSuchKey" }
        let names = Set(confirmed.compactMap { $0.child("Key")?.text })
        let gone = keys.filter { names.contains(root + $0) }
        guard gone.isEmpty else { return gone }
        let code = String((result.child("Error")?.value("Code") ?? "no reason given").prefix(64))
        throw S3Failure("the server deleted none of the keys: \(code)", kind: .answered(status: 200, code: code))
    }
}
