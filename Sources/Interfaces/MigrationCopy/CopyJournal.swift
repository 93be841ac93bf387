import Crypto
import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import TextFormats

/// The buckets at the destination in which runs record what they have written. docs/formats/migration-journal.md has the format.
struct JournalBuckets: Sendable {
    private static let prefix = "rustfs-migrate-"

    let target: S3Client
    /// First runs that overlap make one each.
    let existing: [String]
    let written: String
    /// Stands for the source in keys.
    let source: String

    /// - Parameter buckets: the account's own, so that no stranger supplies the records.
    init(among buckets: [String], at target: S3Client, source: String) {
        (self.target, self.source) = (target, Self.digest(source))
        existing = buckets.filter(Self.isOne)
        written = existing.first ?? Self.prefix + Self.digits(.random(in: 0...UInt64.max))
    }

    static func isOne(_ bucket: String) -> Bool {
        bucket.hasPrefix(prefix) && bucket.count == prefix.count + 16 && UInt64(bucket.suffix(16), radix: 16) != nil
    }

    static func digest(_ text: String) -> String { Hexadecimal.encode(SHA256.hash(data: Array(text.utf8)).prefix(8)).text }

    /// They sort as the numbers do.
    static func digits(_ number: UInt64) -> String {
        let text = String(number, radix: 16)
        return String(repeating: "0", count: 16 - text.count) + text
    }

    func hasKeys(below prefix: String) async throws -> Bool {
        for journal in existing {
            var listing = SourceListing(
                target, bucket: journal, withVersions: false, query: ["prefix": prefix, "max-keys": "1"])
            if try await listing.nextKey() != nil { return true }
        }
        return false
    }
}

/// What runs have copied into one bucket from one bucket of one source.
///
/// A copy is recorded with its revision, which every later change replaces. So a record is the evidence that a version is a copy
/// and unchanged. A lost record does no harm: its copy is reported instead of removed.
actor CopyJournal {
    struct Entry: Sendable {
        let revision: UInt64
        /// Version ids, here and at the source.
        let copy: String
        let original: String
    }

    /// Of a segment. An interrupted run loses the one that it has not written.
    private static let entryCountMax = 1000
    private static let pendingTimeMax = Duration.seconds(5)
    /// Keys are looked up in the order in which they were copied, so few segments are needed at a time.
    private static let cachedCountMax = 32
    /// That are searched for one entry. Segments overlap only where writes have overtaken each other.
    private static let candidateCountMax = 20

    private let buckets: JournalBuckets
    private let bucket: String
    private let prefix: String
    private let log: MigrationLog
    private var pending: [Entry] = []
    private var flushed = ContinuousClock.now
    private var cache: [ObjectKey: [Entry]] = [:]
    private var hasFailed = false

    /// - Parameter created: at the source. It tells the bucket from a later one, and from that of another server at the same address.
    init(in buckets: JournalBuckets, bucket: String, created: String, log: MigrationLog) {
        self.buckets = buckets
        self.bucket = bucket
        self.log = log
        prefix = "\(bucket)/\(buckets.source)/\(JournalBuckets.digest(created))/"
    }

    // MARK: Writing

    /// - Parameter answer: to the write that has made the copy.
    func note(copyOf original: SourceVersion, answer: HTTPHeaders) async {
        guard let revision = answer.revision else { return }
        pending.append(
            Entry(revision: revision, copy: answer.first(name: "x-amz-version-id") ?? "null", original: original.id ?? "null"))
        if pending.count >= Self.entryCountMax || flushed.duration(to: .now) > Self.pendingTimeMax { await flush() }
    }

    func note(policy: [UInt8]) async { await put(Self.digest(ofPolicy: policy), as: "policy") }

    func note(isBlockLifted: Bool) async { await put(isBlockLifted ? "lifted" : "restored", as: "block") }

    func flush() async {
        let entries = pending.sorted { $0.revision < $1.revision }
        (pending, flushed) = ([], .now)
        guard let first = entries.first, let last = entries.last else { return }
        let lines = entries.map { "\($0.revision) \($0.copy) \(Base64.encode(Array($0.original.utf8)))\n" }
        await put(lines.joined(), as: "copies/\(JournalBuckets.digits(last.revision))-\(JournalBuckets.digits(first.revision))")
    }

    private func put(_ text: String, as name: String) async {
        let (target, journal) = (buckets.target, buckets.written)
        let request = S3Client.Request(method: .PUT, bucket: journal, key: key(name), body: Array(text.utf8))
        do {
            try await retrying { @Sendable in
                do { try await target.send(request) } catch let error as MigrationError where error.code == "NoSuchBucket" {
                    do { try await target.send(.init(method: .PUT, bucket: journal)) } catch let error as MigrationError
                        where error.code == "BucketAlreadyOwnedByYou"
                    {}
                    try await target.send(request)
                }
            }
        } catch {
            if !hasFailed {
                log.remark(bucket, "a later run cannot remove these copies, because \(journal) has no record of them: \(error)")
            }
            hasFailed = true
        }
    }

    // MARK: Reading

    /// - Parameter revision: the one that the version has now; nil for a delete marker, which never changes.
    func entry(for ours: SourceVersion, revision: UInt64?) async throws -> Entry? {
        // A revision is the time of its write in microseconds.
        let time = ours.modifiedMilliseconds * 1000
        let (low, high) = (revision ?? time - min(time, 1_000_000), revision ?? time + 1_000_000)
        let folder = prefix + "copies/"
        let query: [String: String?] = [
            "prefix": folder, "start-after": folder + JournalBuckets.digits(low), "max-keys": "\(Self.candidateCountMax)",
        ]
        for journal in buckets.existing {
            var listing = SourceListing(buckets.target, bucket: journal, withVersions: false, query: query)
            for segment in try await listing.nextPage()?.versions ?? [] {
                guard let first = UInt64(segment.key.description.suffix(16), radix: 16), first <= high else { continue }
                let found = try await entries(of: segment.key, in: journal).first {
                    $0.revision >= low && $0.revision <= high && $0.copy == ours.id
                }
                if let found { return found }
            }
        }
        return nil
    }

    func hasInstalled(policy: [UInt8]) async throws -> Bool { try await has(Self.digest(ofPolicy: policy), as: "policy") }

    /// Whether a run has ended before it could restore the public access block.
    func hasLiftedBlock() async throws -> Bool { try await has("lifted", as: "block") }

    private func has(_ text: String, as name: String) async throws -> Bool {
        for journal in buckets.existing {
            do {
                let noted = try await buckets.target.send(.init(bucket: journal, key: key(name))).body
                if noted.text == text { return true }
            } catch let error as MigrationError where error.code == "NoSuchKey" {}
        }
        return false
    }

    private func entries(of segment: ObjectKey, in journal: String) async throws -> [Entry] {
        if let known = cache[segment] { return known }
        let text = try await buckets.target.send(.init(bucket: journal, key: segment)).body.text
        let entries = text.split(separator: "\n").compactMap { line -> Entry? in
            let fields = line.split(separator: " ")
            guard fields.count == 3, let revision = UInt64(fields[0]), let original = Base64.decode(fields[2].utf8) else {
                return nil
            }
            return Entry(revision: revision, copy: String(fields[1]), original: original.text)
        }
        if cache.count >= Self.cachedCountMax { cache = [:] }
        cache[segment] = entries
        return entries
    }

    private func key(_ name: String) -> ObjectKey { ObjectKey(validated: Array((prefix + name).utf8)) }

    private static func digest(ofPolicy policy: [UInt8]) -> String {
        JournalBuckets.digest(PolicyText.meaning(of: policy.text))
    }
}

extension HTTPHeaders {
    /// Nil: a member of the cluster runs a release without revisions.
    var revision: UInt64? { first(name: "x-rustfs-revision").flatMap { UInt64($0) } }
}
