package import MetadataState
package import NIOHTTP1
import S3Requests
import SharedOperations
import TextFormats

/// What is known of an object before its bytes are read, such as from the headers of another server's answer.
package struct SourceHead: Sendable {
    /// Whether the ETag is made of the bytes as ours are: their MD5, or the MD5 of the MD5s of the parts.
    package enum Digest: Sendable {
        case certain
        /// SSE-S3 at MinIO. That depends on the release and the options with which the object was written.
        /// Also most of our own objects.
        case likely
        /// SSE-KMS, SSE-C, or a tag of another form.
        case absent
    }

    private static let keptHeaders: Set = [
        "content-type", "cache-control", "content-disposition", "content-encoding", "content-language", "expires",
        "x-amz-website-redirect-location",
    ]
    /// S3's limits for all parts but the last one. No object of one piece is larger.
    static let partByteCounts: ClosedRange<UInt64> = (5 << 20)...(5 << 30)
    static let partCountMax: UInt64 = 10_000

    package let size: UInt64
    /// As the server has written it.
    package let tag: String
    package let etag: EntityTag
    package let modifiedMilliseconds: UInt64
    package internal(set) var digest: Digest
    /// The additional checksum, if there is one and it is clear what it is made of.
    package let checksum: ObjectChecksum?
    /// As PutObject takes it.
    package let metadata: [String: String]
    /// With one of the server's keys.
    package let encryption: BucketEncryption.Default?
    package let lock: ObjectLock

    static func size(_ text: String) -> UInt64? {
        UInt64(text).flatMap { $0 <= partCountMax * partByteCounts.upperBound ? $0 : nil }
    }

    package init(_ headers: HTTPHeaders) throws {
        guard let size = headers.first(name: "content-length").flatMap(Self.size), let tag = headers.first(name: "etag"),
            let modified = headers.first(name: "last-modified").flatMap(HTTPDate.milliseconds)
        else { throw MigrationError("the object has no valid size, ETag or time") }
        let etag = EntityTag(ofSource: tag)
        (self.size, self.tag, self.etag, modifiedMilliseconds) = (size, tag, etag, modified)
        let match = ETagMatch(text: tag)
        digest = match == .foreign || match.isLong ? .absent : Self.digest(byEncryption: headers)
        checksum = Self.checksum(in: headers, partCount: etag.partCount)
        metadata = Self.metadata(in: headers)
        encryption = headers.first(name: "x-amz-server-side-encryption").map { algorithm in
            guard algorithm.hasPrefix("aws:kms") else { return .init(kind: .managed) }
            return .init(kind: .named, keyID: headers.first(name: "x-amz-server-side-encryption-aws-kms-key-id") ?? "")
        }
        lock = try Self.lock(in: headers)
    }

    private static func lock(in headers: HTTPHeaders) throws -> ObjectLock {
        func value(_ name: String) -> String { headers.first(name: "x-amz-object-lock-\(name)")?.uppercased() ?? "" }
        let hold = LegalHold(name: value("legal-hold")) ?? .unset
        if value("mode").isEmpty { return ObjectLock(legalHold: hold) }
        guard let mode = RetentionMode(name: value("mode")), let until = ISODate.milliseconds(value("retain-until-date")) else {
            throw MigrationError("the object's retention has no valid mode or date")
        }
        return ObjectLock(retention: Retention(mode: mode, untilMilliseconds: until), legalHold: hold)
    }

    private static func digest(byEncryption headers: HTTPHeaders) -> Digest {
        if headers.contains(name: "x-amz-server-side-encryption-customer-algorithm") { return .absent }
        guard let encryption = headers.first(name: "x-amz-server-side-encryption") else { return .certain }
        guard encryption == "AES256" else { return .absent }
        return headers.areOfMinIO ? .likely : .certain
    }

    private static func checksum(in headers: HTTPHeaders, partCount: UInt16) -> ObjectChecksum? {
        let type = headers.first(name: "x-amz-checksum-type")
        for algorithm in ChecksumAlgorithm.allCases {
            let fields = headers.first(name: algorithm.headerName)?.split(separator: "-", maxSplits: 1) ?? []
            guard let digest = fields.first.flatMap({ Base64.decode($0.utf8) }), digest.count == algorithm.digestByteCount
            else {
                continue
            }
            if fields.count == 2 || type == "COMPOSITE" {
                // A copy at the source may have kept the checksum of parts that it does not have.
                guard partCount > 0, fields.count == 1 || UInt16(fields[1]) == partCount else { continue }
                return ObjectChecksum(algorithm: algorithm, kind: .composite, digest: digest)
            }
            // Without a suffix or a type, that of a multipart object may be of either kind. CRC64NVME is never composite.
            if partCount == 0 || type == "FULL_OBJECT" || algorithm == .crc64nvme {
                return ObjectChecksum(algorithm: algorithm, kind: .fullObject, digest: digest)
            }
        }
        return nil
    }

    private static func metadata(in headers: HTTPHeaders) -> [String: String] {
        var kept: [String: String] = [:]
        for (name, value) in headers {
            let name = name.lowercased()
            guard keptHeaders.contains(name) || name.hasPrefix("x-amz-meta-") else { continue }
            kept[name] = kept[name].map { "\($0),\(value)" } ?? value
        }
        // As a copy has them. Some servers keep the encoding of the upload.
        if kept["content-type", default: ""].isEmpty { kept["content-type"] = "binary/octet-stream" }
        kept["content-encoding"] = kept["content-encoding"]?.split(separator: ",")
            .filter { $0.drop { $0 == " " } != "aws-chunked" }.joined(separator: ",")
        kept["content-encoding"]?.trimPrefix { $0 == " " }
        return kept.filter { !$0.value.isEmpty || !keptHeaders.contains($0.key) }
    }
}

extension HTTPHeaders {
    package var areOurs: Bool { self["server"].contains("rustfs-metadata") || contains(name: "x-rustfs-consistency") }
    package var areOfMinIO: Bool { self["server"].contains { $0.hasPrefix("MinIO") } }
}
