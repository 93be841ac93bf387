import Authorization
import Foundation
import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import Synchronization
import TextFormats

/// One of our buckets during a run: what its copies can keep of their originals. Whatever they lose is reported once.
final class Destination: CopyDestination {
    /// The bucket's settings while the objects are copied.
    struct Controls {
        var hasLock = false
        var hasDefaultRetention = false
        var sourceHasLock = false
        var rules: LifecycleConfiguration?
        var sourceRules: LifecycleConfiguration?

        var copiesLocks: Bool { hasLock && sourceHasLock }
    }

    static let timeHeader = "x-amz-rustfs-last-modified"

    let client: S3Client
    let bucket: String
    let controls: Controls
    let journal: CopyJournal
    private let log: MigrationLog
    private let state = Mutex((keepsTimes: true, remarks: Set<String>(), knownKeys: Set<String>()))

    init(_ client: S3Client, bucket: String, controls: Controls, journal: CopyJournal, log: MigrationLog) {
        self.journal = journal
        (self.client, self.bucket, self.controls, self.log) = (client, bucket, controls, log)
    }

    var isOurs: Bool { true }
    var ownsUploads: Bool { true }
    var keepsTimes: Bool { state.withLock { $0.keepsTimes } }

    func remark(_ text: String) {
        if state.withLock({ $0.remarks.insert(text).inserted }) { log.remark(bucket, text) }
    }

    /// Stops sending modification times if the error says that they are refused. - Returns: whether it does.
    @discardableResult
    func stopKeepingTimes(after error: MigrationError) -> Bool {
        guard error.status == 403, error.description.contains("s3:ReplicateObject") else { return false }
        state.withLock { $0.keepsTimes = false }
        remark(
            "the copies get new modification times and therefore expire later: the key lacks the permission s3:ReplicateObject")
        return true
    }

    /// Whether the bucket's default retention would lock the copy although its original has no retention.
    func wouldLockAnew(_ object: SourceObject) -> Bool { controls.hasDefaultRetention && object.activeRetention == nil }

    func locks(_ object: SourceObject) -> Bool { controls.hasLock && object.isLocked || wouldLockAnew(object) }

    func needsMD5(_ object: SourceObject) -> Bool { false }

    func headers(for object: SourceObject) async throws -> [String: String] {
        var headers = object.headers
        if state.withLock({ $0.keepsTimes }) { headers[Self.timeHeader] = object.keptMilliseconds.map(ISODate.text) }
        if let encryption = object.head.encryption {
            if !state.withLock({ $0.knownKeys.contains(encryption.keyID) }) {
                try await client.requireKey(encryption.keyID, in: bucket)
                state.withLock { _ = $0.knownKeys.insert(encryption.keyID) }
            }
            headers.merge(encryption.headers) { $1 }
        }
        guard controls.hasLock else { return headers }
        // Only a retention of its own keeps the default away. This one is removed after the copy, or else ends by itself.
        let placeholder = Retention(
            mode: .governance, untilMilliseconds: object.seenMilliseconds + LifecycleDay.real.milliseconds)
        if let retention = wouldLockAnew(object) ? placeholder : object.activeRetention {
            headers["x-amz-object-lock-mode"] = retention.mode.name
            headers["x-amz-object-lock-retain-until-date"] = ISODate.text(milliseconds: retention.untilMilliseconds)
        }
        if object.head.lock.legalHold == .on { headers["x-amz-object-lock-legal-hold"] = "ON" }
        return headers
    }

    /// Removes the retention that has kept the bucket's default away.
    func finish(_ object: SourceObject, key: ObjectKey, answer: HTTPHeaders) async {
        guard wouldLockAnew(object), let version = answer.first(name: "x-amz-version-id") else { return }
        do {
            try await retrying {
                try await setRetention(nil, of: key, version: version)
            }
        } catch {
            remark(
                "some copies stay in governance mode for a day, which only a key with s3:BypassGovernanceRetention avoids")
        }
    }

    func setRetention(_ retention: Retention?, of key: ObjectKey, version: String?) async throws {
        let content = retention.map {
            "<Mode>\($0.mode.name)</Mode><RetainUntilDate>\(ISODate.text(milliseconds: $0.untilMilliseconds))</RetainUntilDate>"
        }
        try await client.send(
            .init(
                method: .PUT, bucket: bucket, key: key, query: ["retention": "", "versionId": version],
                headers: ["x-amz-bypass-governance-retention": "true"],
                body: Array("<Retention>\(content ?? "")</Retention>".utf8)))
    }

    func setLegalHold(isOn: Bool, of key: ObjectKey, version: String?) async throws {
        let document = "<LegalHold><Status>\(isOn ? "ON" : "OFF")</Status></LegalHold>"
        try await client.send(
            .init(
                method: .PUT, bucket: bucket, key: key, query: ["legal-hold": "", "versionId": version],
                body: Array(document.utf8)))
    }
}

extension S3Client {
    /// How our server refuses an empty upload with these headers. Its condition never holds, so nothing is stored.
    /// A real upload would not do: the refusal of a large one may get lost when the server closes the connection.
    func refusal(of headers: [String: String], in bucket: String) async -> MigrationError? {
        var request = Request(
            method: .PUT, bucket: bucket, key: ObjectKey(validated: Array("rustfs-migrate-probe".utf8)), headers: headers)
        request.headers["if-match"] = "\"\(String(repeating: "0", count: 32))\""
        do { try await send(request) } catch { return error as? MigrationError }
        return nil
    }

    /// - Parameter keyID: empty: the default key.
    func requireKey(_ keyID: String, in bucket: String) async throws {
        let headers = BucketEncryption.Default(kind: keyID.isEmpty ? .managed : .named, keyID: keyID).headers
        guard let refusal = await refusal(of: headers, in: bucket) else { return }
        if refusal.code == "NotImplemented" { throw refusal }
        if refusal.code == "KMS.NotFoundException" { throw MigrationError.missingKey(keyID) }
    }
}
