import Engines
import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import TextFormats

/// The bucket that a mirror writes to, and what its server can do.
struct MirrorTarget: CopyDestination {
    let client: S3Client
    let bucket: String
    let isOurs: Bool
    let hasVersions: Bool
    let hasTags: Bool
    let isMinIO: Bool
    /// How far its clock is behind ours at most; 0 if nothing shows that it is behind.
    let clockLagMilliseconds: UInt64
    /// Headers are sent with one space for each run of blanks, as a signature has them.
    var collapsesBlanks = false
    /// Tags are not sent with the object.
    var defersTags = false
    private let settings: MirrorSettings
    /// The headers that make it encrypt an object, or why it cannot.
    private let encryption: Remembered<Result<[String: String], MigrationError>>
    private let dropsLeadingSlash = Remembered<Bool>(for: .seconds(10))

    var ownsUploads: Bool { true }

    /// - Throws: if the bucket cannot be listed.
    init(
        _ client: S3Client, _ settings: MirrorSettings, encryption: Remembered<Result<[String: String], MigrationError>>,
        now: () -> UInt64
    ) async throws {
        (bucket, self.settings, self.encryption) = (settings.toBucket, settings, encryption)
        let listing = ["list-type": "2", "max-keys": "1", "prefix": settings.prefix]
        let headers: HTTPHeaders
        do { headers = try await client.send(.init(bucket: settings.toBucket, query: listing)).headers } catch let error
            as MigrationError where error.code == "NoSuchBucket"
        {
            throw MigrationError(
                "\(settings.url) has no bucket '\(settings.toBucket)' (NoSuchBucket): create it there", kind: error.kind)
        } catch let error as MigrationError where MigrationError.wrongRegionCodes.contains(error.code) {
            throw MigrationError("\(error) (see the mirror's region)", kind: error.kind)
        } catch let error as MigrationError where error.status == 400 && error.code.isEmpty && !settings.isSecure {
            throw MigrationError("\(error)(if that port speaks TLS, use https:// in the mirror's url)", kind: error.kind)
        }
        (isOurs, isMinIO) = (headers.areOurs, headers.areOfMinIO)
        // The header has whole seconds, and the answer has taken some time.
        let (ours, theirs) = (now(), headers.first(name: "date").flatMap(HTTPDate.milliseconds))
        clockLagMilliseconds = theirs.map { ours > $0 + 2000 ? ours - $0 : 0 } ?? 0
        var client = client
        client.listsInOrder = isOurs
        self.client = client
        hasVersions = try await client.confirmedSetting("versioning", of: settings.toBucket) { $0.value("Status") } == "Enabled"
        do {
            try await client.send(.init(bucket: bucket, key: Self.unusedKey(prefix: settings.prefix), query: ["tagging": ""]))
            hasTags = true
        } catch let error as MigrationError where !error.isTransient {
            hasTags = !error.isUnsupported
        }
    }

    private static func unusedKey(prefix: String) -> ObjectKey {
        let prefix = String(prefix.unicodeScalars.prefix(240))
        return ObjectKey(validated: Array("\(prefix).rustfs-mirror-\(String(UInt64.random(in: 0...(.max)), radix: 36))".utf8))
    }

    /// Whether the bucket is the one of its name in this cluster. No address tells that, since a proxy may be in between.
    func isIn(_ engine: any CoordinatedEngine) async throws -> Bool {
        let local = BucketReference(name: bucket, requiredOwner: nil)
        let key = Self.unusedKey(prefix: settings.prefix)
        return try await client.probe(key, in: bucket) { _ in
            try await !engine.listMultipartUploads(ListMultipartUploads(bucket: local, prefix: key.bytes)).uploads.isEmpty
        }
    }

    /// Those of the bucket's default, or else of SSE-S3.
    func encryptionHeaders() async throws -> Result<[String: String], MigrationError> {
        guard settings.isSecure else { return .failure(MigrationError("it is encrypted, and the mirror's url is not https")) }
        return try await encryption.value {
            var rule: XMLElement?
            do {
                rule = try await client.confirmedSetting("encryption", of: bucket) {
                    $0.child("Rule")?.child("ApplyServerSideEncryptionByDefault")
                }
            } catch let error as MigrationError where error.status == 403 && !error.isTransient {}
            var headers = ["x-amz-server-side-encryption": rule?.value("SSEAlgorithm") ?? "AES256"]
            headers["x-amz-server-side-encryption-aws-kms-key-id"] = rule?.value("KMSMasterKeyID").flatMap {
                $0.isEmpty ? nil : $0
            }
            do {
                return try await client.encrypts(Self.unusedKey(prefix: settings.prefix), in: bucket, headers: headers)
                    ? .success(headers) : .failure(MigrationError("it is encrypted, and the target does not encrypt"))
            } catch let error as MigrationError where error.isAboutObject {
                return .failure(MigrationError("it is encrypted, and the target cannot encrypt: \(error)"))
            }
        }
    }

    /// Why no version of the key can be copied.
    func obstacle(to key: ObjectKey) async throws -> String? {
        var isAlias = isMinIO && key.isMinIOFolderName
        if !isAlias, !isOurs, key.bytes.first == UInt8(ascii: "/") {
            isAlias = try await dropsLeadingSlash.value {
                let key = Self.unusedKey(prefix: settings.prefix.isEmpty ? "/" : settings.prefix)
                do { return try await client.dropsLeadingSlash(of: key, in: bucket) } catch let error as MigrationError
                    where error.isAboutObject
                {
                    return false
                }
            }
        }
        return isAlias ? "the target would store it under another key" : nil
    }

    func headers(for object: SourceObject) async throws -> [String: String] {
        var headers = collapsesBlanks ? object.collapsedHeaders : object.headers
        if !hasTags || defersTags { headers["x-amz-tagging"] = nil }
        if object.head.encryption != nil { headers.merge(try await encryptionHeaders().get()) { $1 } }
        return headers
    }

    func locks(_ object: SourceObject) -> Bool { false }
    /// The bucket may encrypt or lock by default.
    func needsMD5(_ object: SourceObject) -> Bool { !isOurs }
    func finish(_ object: SourceObject, key: ObjectKey, answer: HTTPHeaders) {}
}

extension S3Client {
    /// Part of a bucket's setting. One answer that it is absent is not enough.
    fileprivate func confirmedSetting<Part>(_ name: String, of bucket: String, _ part: (XMLElement) -> Part?) async throws
        -> Part?
    {
        for _ in 0..<2 {
            if let found = try await setting(name, of: bucket).map(XMLReader.read).flatMap(part) { return found }
        }
        return nil
    }
}

extension SourceObject {
    var collapsedHeaders: [String: String] { headers.mapValues { $0.split { $0 == " " || $0 == "\t" }.joined(separator: " ") } }
}

extension MigrationError {
    /// The target refuses this one object as it is, so that another attempt is pointless. Missing rights, keys or room are not meant.
    var isAboutObject: Bool {
        if isTransient || ["Quota", "Token", "Authorization", "Digest", "Incomplete"].contains(where: code.contains) {
            return false
        }
        return [400, 413, 414, 431, 501].contains(status)
            || ["XMinioObjectExistsAsDirectory", "XMinioParentIsObject"].contains(code)
    }
}
