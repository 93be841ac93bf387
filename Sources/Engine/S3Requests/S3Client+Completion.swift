import Crypto
package import MetadataState
package import NIOHTTP1
import TextFormats

extension S3Client {
    package struct CompletedUpload: Sendable {
        /// Of the answer, or of a HEAD of the new object if the answer was lost.
        package let headers: HTTPHeaders
        /// Empty if the server gave none.
        package let etag: String
        /// The server does not take the condition, and the keys may not look at the object, so nobody has checked it.
        package let isUnchecked: Bool
    }

    /// Completes a multipart upload. It waits while the server joins the parts, and finds out what became of an attempt that
    /// broke off. If the server does not take the condition, a HEAD checks it instead. It never aborts the upload.
    ///
    /// - Parameters:
    ///   - tags: the ETags of the parts, which are numbered from 1.
    ///   - condition: `if-none-match: *` or `if-match`.
    ///   - looksFirst: check the condition with a HEAD in any case, because some servers ignore it.
    ///   - mark: a header of user metadata that only this upload has. Without one, the object is recognized by its ETag.
    /// - Throws: `S3Failure`, with the status 412 if the condition does not hold. The upload has created no object, unless the
    ///   failure says `mayHaveTakenEffect` or the task was cancelled.
    package func completeUpload(
        _ id: String, bucket: String, key: ObjectKey, tags: [String], condition: [String: String?] = [:],
        looksFirst: Bool = false, mark: (name: String, value: String)? = nil, backoff: Backoff = .completion
    ) async throws -> CompletedUpload {
        let parts = tags.enumerated().map { place, tag in
            let text = tag.replacing("&", with: "&amp;").replacing("<", with: "&lt;")
            return "<Part><PartNumber>\(place + 1)</PartNumber><ETag>\(text)</ETag></Part>"
        }
        let request = Request(
            method: .POST, bucket: bucket, key: key, query: ["uploadId": id],
            body: Array("<CompleteMultipartUpload>\(parts.joined())</CompleteMultipartUpload>".utf8))
        var completion = Completion(self, request, tags: tags, condition: condition, looksFirst: looksFirst, mark: mark)
        do { return try await retrying(with: backoff) { try await completion.attempt() } } catch var failure as S3Failure {
            failure.mayHaveTakenEffect = completion.isInDoubt
            throw failure
        }
    }
}

/// The attempts to complete one upload.
private struct Completion {
    private enum Sight {
        case absent, forbidden
        case object(HTTPHeaders)
    }

    /// Some servers copy the parts before they answer.
    private static let silenceSeconds: Int64 = 900
    /// Ends an answer that never has more than white space.
    private static let answerTimeMax = Duration.seconds(2 * 3600)
    /// A server may refuse a second completion while the first still runs, so its object is awaited for this long.
    private static let settlingTime = Duration.seconds(30)

    private let client: S3Client
    private let request: S3Client.Request
    private let condition: [String: String]
    private let mark: (name: String, value: String)?
    private let expectedTag: String?
    private var looksFirst: Bool
    /// The headers that state the condition, and what to send instead if the server does not take them.
    private var wordings: [[String: String]]
    private var firstRefusal: ContinuousClock.Instant?
    /// An attempt may have created the object, or may still do so.
    private(set) var isInDoubt = false

    init(
        _ client: S3Client, _ request: S3Client.Request, tags: [String], condition: [String: String?], looksFirst: Bool,
        mark: (name: String, value: String)?
    ) {
        (self.client, self.request, self.looksFirst, self.mark) = (client, request, looksFirst, mark)
        self.condition = condition.compactMapValues { $0 }
        wordings = [self.condition]
        // Alibaba's own header, which other servers ignore.
        if self.condition["if-none-match"] == "*" { wordings.append(["x-oss-forbid-overwrite": "true"]) }
        if !self.condition.isEmpty { wordings.append([:]) }
        expectedTag = Self.etag(ofParts: tags)
    }

    /// - Throws: a transient failure if another attempt should follow.
    mutating func attempt() async throws -> S3Client.CompletedUpload {
        var isUnchecked = false
        if looksFirst {
            let sight = try await look()
            if let ours = recognize(sight, byTag: false) { return ours }
            guard holdsCondition(sight) else { return try settle(Self.unmet, .unmet, sight) }
            if case .forbidden = sight { isUnchecked = wordings[0] != condition }
        }
        do {
            var request = request
            request.headers = wordings[0].merging(["content-type": "application/xml"]) { $1 }
            request.seconds = Self.silenceSeconds
            let (headers, result) = try await client.slowDocument(
                "CompleteMultipartUploadResult", request, timeMax: Self.answerTimeMax)
            let etag = [result.value("ETag"), headers.first(name: "etag")].compactMap { $0 }.first { !$0.isEmpty }
            return .init(headers: headers, etag: etag ?? "", isUnchecked: isUnchecked)
        } catch let failure as S3Failure {
            let verdict = CompletionVerdict(failure)
            if verdict == .notUnderstood, wordings.count > 1 {
                wordings.removeFirst()
                looksFirst = true
                return try await attempt()
            }
            // A gateway that repeats a completion which has succeeded is told that the upload is gone, or that the key is taken.
            let wasInDoubt = isInDoubt
            if [.undecided, .gone, .unmet].contains(verdict) { isInDoubt = true }
            let sight: Sight
            do { sight = try await look() } catch is S3Failure {
                throw isInDoubt ? failure.asTransient : failure
            }
            if verdict == .unmet, case .object = sight { isInDoubt = wasInDoubt }
            return try settle(failure, verdict, sight)
        }
    }

    private static let unmet = S3Failure(
        "the object is not the one that the upload was to follow", kind: .answered(status: 412, code: "PreconditionFailed"))

    /// Decides from what the key holds after a failure.
    private mutating func settle(
        _ failure: S3Failure, _ verdict: CompletionVerdict, _ sight: Sight
    ) throws(S3Failure) -> S3Client.CompletedUpload {
        // While the upload is still open, an equal ETag is that of an earlier object with the same content.
        if let ours = recognize(sight, byTag: isInDoubt && (verdict == .gone || verdict == .unmet)) { return ours }
        if case .object(let headers) = sight, !holdsCondition(sight), verdict == .unmet || verdict == .gone {
            if let mark, headers.contains(name: mark.name) { isInDoubt = false }
            throw failure.status == 412 ? failure : Self.unmet
        }
        if verdict == .undecided || verdict == .busy { throw failure.asTransient }
        if case .forbidden = sight { throw failure }
        let since = firstRefusal ?? .now
        firstRefusal = since
        throw isInDoubt && since.duration(to: .now) < Self.settlingTime ? failure.asTransient : failure
    }

    private func recognize(_ sight: Sight, byTag: Bool) -> S3Client.CompletedUpload? {
        guard case .object(let headers) = sight else { return nil }
        let etag = headers.first(name: "etag") ?? ""
        if let mark, let found = headers.first(name: mark.name) {
            guard found == mark.value else { return nil }
        } else {
            guard byTag, Self.bare(etag) == expectedTag, condition["if-match"].map(Self.bare) != expectedTag else { return nil }
        }
        return .init(headers: headers, etag: etag, isUnchecked: false)
    }

    private func holdsCondition(_ sight: Sight) -> Bool {
        switch sight {
        case .forbidden: return true
        case .absent: return condition["if-match"] == nil
        case .object(let headers):
            let wanted = condition["if-match"].map(Self.bare)
            return condition["if-none-match"] == nil && (wanted == nil || wanted == headers.first(name: "etag").map(Self.bare))
        }
    }

    private func look() async throws -> Sight {
        var client = client
        client.backoff = .never
        do {
            let headers = try await client.send(.init(method: .HEAD, bucket: request.bucket, key: request.key)).headers
            // Some web servers answer 200 to anything.
            return headers.contains(name: "etag") ? .object(headers) : .forbidden
        } catch var failure as S3Failure {
            if failure.status == 404 { return .absent }
            if (300...501).contains(failure.status), !failure.isTransient { return .forbidden }
            failure.isGivenUp = false
            throw failure.asTransient
        }
    }

    private static func bare(_ etag: String) -> String { etag.filter { $0 != "\"" }.lowercased() }

    /// The MD5 of the parts' MD5s, and their number. Google and some encrypted buckets have other ETags.
    private static func etag(ofParts tags: [String]) -> String? {
        var hash = Insecure.MD5()
        for tag in tags {
            let digits = bare(tag).utf8.compactMap { Hexadecimal.value(of: $0) }
            guard digits.count == 32 else { return nil }
            hash.update(data: stride(from: 0, to: 32, by: 2).map { digits[$0] << 4 | digits[$0 + 1] })
        }
        return "\(Hexadecimal.encode(hash.finalize()).text)-\(tags.count)"
    }
}
