import AccessPolicy
import Authorization
import MetadataState
import NIOHTTP1
import TextFormats

/// What the headers and the query of an S3 request say to policies. Of a repeated option the first value counts.
extension ClientRequest {
    private static let optionHeaders: [(name: String, key: ContextKey.Name)] = [
        ("x-amz-acl", .accessControlList), ("x-amz-grant-full-control", .grantFullControl), ("x-amz-grant-read", .grantRead),
        ("x-amz-grant-read-acp", .grantReadACP), ("x-amz-grant-write", .grantWrite), ("x-amz-grant-write-acp", .grantWriteACP),
        ("x-amz-storage-class", .storageClass), ("x-amz-website-redirect-location", .websiteRedirectLocation),
        ("x-amz-object-lock-legal-hold", .objectLockLegalHold), ("x-amz-metadata-directive", .metadataDirective),
        ("x-amz-object-ownership", .objectOwnership), ("x-amz-object-lock-mode", .objectLockMode),
        ("x-amz-object-lock-retain-until-date", .objectLockRetainUntilDate),
        ("x-amz-server-side-encryption", .serverSideEncryption),
        ("x-amz-server-side-encryption-aws-kms-key-id", .serverSideEncryptionKMSKeyID),
        ("x-amz-server-side-encryption-customer-algorithm", .serverSideEncryptionCustomerAlgorithm),
    ]

    /// S3 defines no such conditions for a change of tags.
    private var ignoresETags: Bool { operation == .putObjectTagging || operation == .deleteObjectTagging }

    mutating func add(_ headers: HTTPHeaders) {
        for (name, value) in headers {
            // The length rules most headers out.
            switch name.utf8.count {
            case 7 where ASCIICase.equal(name, "referer"): add(.referer, value)
            case 8 where ASCIICase.equal(name, "if-match"): if !ignoresETags { ifMatch.append(value) }
            case 10 where ASCIICase.equal(name, "user-agent"): origin.userAgent = origin.userAgent ?? value
            case 13 where ASCIICase.equal(name, "if-none-match"): if !ignoresETags { ifNoneMatch.append(value) }
            case 13 where ASCIICase.equal(name, "x-amz-tagging"):
                guard objectTags == nil, operation.describesObject else { break }
                // A copy that keeps its source's tags ignores the header.
                let isIgnored = operation == .copyObject && headers.first(name: "x-amz-tagging-directive") != "REPLACE"
                // If the tags are invalid, the operation fails. Other invalid headers must not hide them: a copy may ignore those.
                objectTags = isIgnored ? [] : (try? StoredAttributes.tags(in: headers)) ?? []
            case 17 where ASCIICase.equal(name, "x-amz-copy-source"):
                guard value == headers.first(name: name), let source = try? CopySource(header: value) else { break }
                add(.copySource, "\(source.bucket)/\(String(decoding: source.key, as: UTF8.self))")
            case 23 where ASCIICase.equal(name, "x-amz-tagging-directive"):
                if operation == .copyObject, value == "REPLACE" { replacesTags = true }
            case 27 where ASCIICase.equal(name, "x-amz-expected-bucket-owner"): expectedOwner = expectedOwner ?? value
            case 32 where ASCIICase.equal(name, "x-amz-bucket-object-lock-enabled"):
                enablesLock = ASCIICase.equal(value, "true")
            case 33 where ASCIICase.equal(name, "x-amz-bypass-governance-retention"):
                if ASCIICase.equal(value, "true") { bypassesGovernance = true }
            case _ where ASCIICase.hasPrefix(name, "x-amz-"):
                if ASCIICase.hasPrefix(name, "x-amz-server-side-encryption") || ASCIICase.hasPrefix(name, "x-amz-object-lock-")
                    || ASCIICase.equal(name, "x-amz-rustfs-last-modified")
                {
                    mentionsProtection = true
                }
                let key = Self.optionHeaders.first { ASCIICase.equal(name, $0.name) }?.key
                if let key { add(key, value) }
                let isGrant =
                    key == .accessControlList
                    ? !["", "private", "bucket-owner-full-control"].contains(value) : ASCIICase.hasPrefix(name, "x-amz-grant-")
                if isGrant { grantsToOthers = true }
            default: if ASCIICase.hasPrefix(name, "if-") { hasOtherPreconditions = true }
            }
        }
    }

    mutating func add(_ query: S3Query) {
        (versionText, uploadText) = (query.string("versionId"), query.string("uploadId"))
        for (name, key) in [("prefix", ContextKey.Name.prefix), ("delimiter", .delimiter), ("max-keys", .maxKeys)] {
            if let value = query.string(name) { add(key, value) }
        }
        removedTagKeys = query.items.filter { $0.name == "tagKeys" }.map { String(decoding: $0.value ?? [], as: UTF8.self) }
        // Beside an `Authorization` header, parameters of another version or a lone `Signature` are ignored.
        guard query.signatureVersion == (identity.isVersion2 ? .version2 : .version4) else { return }
        origin.proof = .presignedURL(signedAt: S3Timestamp.seconds(query.string("X-Amz-Date")))
    }

    private mutating func add(_ key: ContextKey.Name, _ value: String) { options[key] = options[key] ?? value }
}

extension S3Timestamp {
    static func seconds(_ text: String?) -> Int64? { text.flatMap { S3Timestamp(basicISO8601: $0) }?.seconds }
}

extension ContentHash {
    init(_ hash: PayloadHash) {
        switch hash {
        case .unsigned: self = .unsigned
        case .sha256(let bytes): self = .sha256(InlineArray<32, UInt8> { bytes[$0] })
        case .chunked(let isSigned, let hasTrailers): self = .chunked(isSigned: isSigned, hasTrailers: hasTrailers)
        }
    }
}
