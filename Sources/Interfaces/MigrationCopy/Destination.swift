import Authorization
import Foundation
import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import Synchronization
import TextFormats

/// A bucket at the destination during a run: what its copies can keep of their originals. Whatever they lose is reported once.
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

    private struct State {
        var keepsTimes: Bool
        var lacking: Set<StoreFeature>
        /// The store's ETags have turned out to be no MD5s.
        var hidesMD5 = false
        var remarks: Set<String> = []
        var knownKeys: Set<String> = []
    }

    let run: BucketCopy
    let bucket: String
    let controls: Controls
    let journal: CopyJournal
    let listsVersions: Bool
    private let state: Mutex<State>

    init(_ bucket: BucketCopy.PreparedBucket, of run: BucketCopy, controls: Controls, journal: CopyJournal, listsVersions: Bool)
    {
        (self.run, self.bucket, self.controls) = (run, bucket.name, controls)
        (self.journal, self.listsVersions) = (journal, listsVersions)
        state = Mutex(State(keepsTimes: run.maker == .ours, lacking: bucket.lacking))
    }

    var client: S3Client { run.target }
    var isOurs: Bool { run.maker == .ours }
    /// Clients go on writing while newer objects are fetched.
    var ownsUploads: Bool { !run.options.fetchesNewer }
    /// False if a dry run would have created it.
    var exists: Bool { run.isHere(bucket) }
    /// Whether `requireRoom` can fail.
    var mayRefuse: Bool {
        state.withLock { !$0.lacking.subtracting(run.options.omitted).isDisjoint(with: [.tags, .encryption]) }
    }
    var keepsTimes: Bool { state.withLock { $0.keepsTimes } }

    func remark(_ text: String) {
        if state.withLock({ $0.remarks.insert(text).inserted }) { run.log.remark(bucket, text) }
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

    /// A store may encrypt without being asked, and then answer with other ETags. From then on it gets each MD5 beforehand.
    /// - Returns: whether the copy is worth another attempt.
    func startSendingMD5(after error: MigrationError) -> Bool {
        guard !isOurs, error.description == MigrationError.mismatch.description else { return false }
        state.withLock { $0.hidesMD5 = true }
        return true
    }

    /// Fails if the copy would lose something that the operator has not given up.
    func requireRoom(for object: SourceObject) throws {
        let lacking = state.withLock { $0.lacking }
        if lacking.contains(.encryption), encryption(for: object) != nil { throw StoreFeature.encryption.refusal() }
        if lacking.contains(.tags), metadata(of: object)["x-amz-tagging"] != nil { throw StoreFeature.tags.refusal() }
    }

    /// With the tags, unless the copies do without them.
    func metadata(of object: SourceObject) -> [String: String] {
        object.headers.filter { $0.key != "x-amz-tagging" || !run.options.omitted.contains(.tags) }
    }

    func encryption(for object: SourceObject) -> BucketEncryption.Default? {
        run.options.omitted.contains(.encryption) ? nil : object.head.encryption
    }

    /// Whether the bucket's default retention would lock the copy although its original has no retention.
    func wouldLockAnew(_ object: SourceObject) -> Bool { controls.hasDefaultRetention && object.activeRetention == nil }

    func locks(_ object: SourceObject) -> Bool { controls.hasLock && object.isLocked || wouldLockAnew(object) }

    func needsMD5(_ object: SourceObject) -> Bool {
        !isOurs
            && (object.head.digest != .certain || encryption(for: object) != nil || controls.hasLock
                || state.withLock { $0.hidesMD5 })
    }

    func headers(for object: SourceObject) async throws -> [String: String] {
        var headers = metadata(of: object)
        if state.withLock({ $0.keepsTimes }) { headers[Self.timeHeader] = object.keptMilliseconds.map(ISODate.text) }
        if let encryption = encryption(for: object) {
            if !state.withLock({ $0.knownKeys.contains(encryption.keyID) }) {
                try await run.requireKey(encryption.keyID, in: bucket)
                if !isOurs, try await !client.encrypts(run.options.probeKey, in: bucket, headers: encryption.headers) {
                    state.withLock { _ = $0.lacking.insert(.encryption) }
                    throw StoreFeature.encryption.refusal()
                }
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
                do { try await setRetention(nil, of: key, version: version) } catch let error as MigrationError
                    where error.code == "MalformedXML"
                {
                    // Ceph cannot remove a retention, but shortens it to any time that is still to come.
                    let now = answer.first(name: "date").flatMap(HTTPDate.milliseconds) ?? object.seenMilliseconds
                    try await setRetention(
                        Retention(mode: .governance, untilMilliseconds: now + 30_000), of: key, version: version)
                }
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
