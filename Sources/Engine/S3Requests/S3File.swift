package import Engines
import MetadataState
import NIOHTTP1
import TextFormats

/// One object of any size, which is downloaded or uploaded from front to back. An upload never replaces an object.
package struct S3File: Sendable {
    package struct Upload: Sendable {
        package let id: String
        /// Random user metadata, which identifies the upload, and the object when the answer to the completion is lost.
        package let mark: String
    }

    /// The completion failed, but may have created the object or may still do so.
    package struct UnknownOutcome: Error, CustomStringConvertible {
        package let description: String
    }

    private static let markHeader = "x-amz-meta-rustfs-upload"
    private static let exists = S3Failure("it already exists, and is never replaced")

    private let client: S3Client
    private let bucket: String
    private let key: ObjectKey

    package init(_ client: S3Client, bucket: String, key: String) throws {
        self.key = try ObjectKey(Array(key.utf8))
        (self.client, self.bucket) = (client, bucket)
    }

    /// The error's text, with advice.
    package func explain(_ error: any Error) -> String { client.classify(error).description }

    /// A wrong endpoint fails quickly. Once the server has answered, the download waits out longer faults.
    package func download() async throws -> (stream: any OutsideStream, byteCount: UInt64?) {
        var byteCount: UInt64?
        do { byteCount = try await head()?.first(name: "content-length").flatMap { UInt64($0) } } catch let failure as S3Failure
            where !failure.isTransient
        {
            // Unlike a HEAD, the GET is told why.
        }
        var patient = client
        patient.backoff = .longTransfer
        let download = ResumingDownload(patient, request(.GET), range: nil)
        try await download.start()
        return (download, byteCount)
    }

    /// Of a part of an object that is known to exist. It waits out faults as `download()` does.
    package func download(_ range: Range<UInt64>) async throws -> any OutsideStream {
        var patient = client
        patient.backoff = .longTransfer
        let download = ResumingDownload(patient, request(.GET), range: range)
        try await download.start()
        return download
    }

    package func byteCount() async throws -> UInt64 {
        // Unlike a HEAD, a GET is told why it is refused.
        var first = request(.GET)
        first.headers["range"] = "bytes=0-0"
        let headers = try await client.open(first).headers
        guard let count = headers.first(name: "content-range")?.split(separator: "/").last.flatMap({ UInt64($0) }) else {
            throw S3Failure("the server does not return ranges; is this an S3 endpoint?")
        }
        return count
    }

    package func beginUpload() async throws -> Upload {
        try await requireAbsence()
        let mark = String(UInt128.random(in: .min ... .max), radix: 16)
        var start = request(.POST, ["uploads": ""])
        start.headers = ["content-type": "application/octet-stream", Self.markHeader: mark]
        // Not cancelled with the caller, which needs the id to abort the upload.
        let id = try await Task { [start] in
            try await retrying { try await client.document("InitiateMultipartUploadResult", start) }.value("UploadId")
        }.value
        guard let id, !id.isEmpty else { throw S3Failure("the response has no upload id") }
        return Upload(id: id, mark: mark)
    }

    /// - Parameter content: is called for each attempt.
    /// - Returns: the part's ETag.
    package func send(
        part number: Int, of upload: Upload, md5: [UInt8], content: () -> any StreamedContent
    ) async throws -> String {
        var part = request(.PUT, ["uploadId": upload.id, "partNumber": "\(number)"])
        part.headers["content-md5"] = Base64.encode(md5)
        return try await retrying(with: .longTransfer) { () async throws -> String in
            do {
                let headers = try await client.send(part, content: content()).headers
                guard let tag = headers.first(name: "etag") else {
                    // Such as an error inside a 200.
                    throw S3Failure("the response to an upload has no ETag", kind: .unreachable)
                }
                return tag
            } catch let failure as S3Failure where failure.isDamage {
                throw S3Failure("the upload was damaged on its way: \(failure)", kind: .unreachable)
            }
        }
    }

    /// - Returns: false if neither the server nor the keys could make sure that the name was still free.
    /// - Throws: `UnknownOutcome`. After any other error, the upload has created no object.
    package func complete(_ upload: Upload, tags: [String]) async throws -> Bool {
        try Task.checkCancellation()
        do {
            return try await !client.completeUpload(
                upload.id, bucket: bucket, key: key, tags: tags, condition: ["if-none-match": "*"], looksFirst: true,
                mark: (Self.markHeader, upload.mark)
            ).isUnchecked
        } catch let failure as S3Failure where !failure.mayHaveTakenEffect {
            throw failure.status == 412 ? Self.exists : failure
        } catch { throw UnknownOutcome(description: explain(error)) }
    }

    /// Works in a cancelled task too.
    package func abort(_ upload: Upload) async throws {
        var abort = request(.DELETE, ["uploadId": upload.id])
        abort.seconds = 10
        do {
            try await Task { [abort] in try await retrying(with: .brief) { _ = try await client.send(abort) } }.value
        } catch let failure as S3Failure where failure.code == "NoSuchUpload" {}
    }

    /// Keys that may only write cannot look. Wrong keys are refused by the next request, with a reason.
    private func requireAbsence() async throws {
        let headers: HTTPHeaders?
        do { headers = try await head() } catch let failure as S3Failure where !failure.isTransient { return }
        if headers?.contains(name: "etag") == true { throw Self.exists }
    }

    private func head() async throws -> HTTPHeaders? {
        do { return try await client.send(request(.HEAD)).headers } catch let failure as S3Failure where failure.status == 404 {
            return nil
        }
    }

    private func request(_ method: HTTPMethod, _ query: [String: String?] = [:]) -> S3Client.Request {
        S3Client.Request(method: method, bucket: bucket, key: key, query: query)
    }
}
