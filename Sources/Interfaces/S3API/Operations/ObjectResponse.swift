import Authorization
import HTTP1Server
import MetadataState
import SharedOperations
import TextFormats

/// The headers of replies about one version of an object.
extension HTTPResponseHeaders {
    /// What GetObject and HeadObject say of it, besides length, range and checksum.
    mutating func add(_ info: ObjectInfo) {
        add(info.etag)
        add(lastModifiedMilliseconds: info.lastModifiedMilliseconds)
        addVersion(info.versionID, info.bucketVersioning)
        add(revision: info.revision)
        if info.isExternal { add(name: "x-rustfs-external", value: "true") }
        let attributes = info.attributes
        add(name: "Content-Type", value: attributes.contentType ?? "binary/octet-stream")
        add("Cache-Control", ifPresent: attributes.cacheControl)
        add("Content-Disposition", ifPresent: attributes.contentDisposition)
        add("Content-Encoding", ifPresent: attributes.contentEncoding)
        add("Content-Language", ifPresent: attributes.contentLanguage)
        add("Expires", ifPresent: attributes.expires)
        add("x-amz-website-redirect-location", ifPresent: attributes.websiteRedirectLocation)
        if let storageClass = attributes.storageClass { add(storageClass: storageClass) }
        if !attributes.tags.isEmpty { add(name: "x-amz-tagging-count", value: String(attributes.tags.count)) }
        for field in attributes.userMetadata {
            add(name: StoredAttributes.userMetadataPrefix + field.name, value: field.value)
        }
    }

    /// The headers of a whole object.
    init(whole info: borrowing ObjectInfo) {
        self.init()
        add(info)
        add(name: "Accept-Ranges", value: "bytes")
    }

    private mutating func add(_ etag: EntityTag) {
        add(name: "ETag", byteCountMax: EntityTag.quotedByteCountMax) { etag.writeQuoted(to: &$0) }
    }

    private mutating func add(lastModifiedMilliseconds milliseconds: UInt64) {
        add(name: "Last-Modified", byteCountMax: HTTPDate.byteCount) { HTTPDate.write(milliseconds: milliseconds, to: &$0) }
    }

    /// What a 304 repeats of them (RFC 9110, section 15.4.5).
    mutating func addValidators(_ info: ObjectInfo) {
        add(info.etag)
        add(lastModifiedMilliseconds: info.lastModifiedMilliseconds)
        addVersion(info.versionID, info.bucketVersioning)
        add(revision: info.revision)
        add("Cache-Control", ifPresent: info.attributes.cacheControl)
        add("Expires", ifPresent: info.attributes.expires)
    }

    /// Adds nothing for 0, which stands for a revision that is not known, or for a deletion that changed nothing.
    mutating func add(revision: UInt64) {
        if revision != 0 { add(name: RevisionHeader.current, byteCountMax: 20) { $0.append(revision) } }
    }

    /// `x-amz-version-id` where the bucket has ever been versioned.
    mutating func addVersion(_ versionID: ObjectVersionID, _ versioning: BucketVersioning) {
        switch versioning {
        case .unversioned: break
        case .enabled, .suspended:
            add(name: "x-amz-version-id", byteCountMax: ObjectVersionID.textByteCountMax) { versionID.write(to: &$0) }
        }
    }

    /// A write while versioning is suspended names no version, because the next write replaces it.
    mutating func addVersion(madeBy result: borrowing PutObjectResult) {
        if case .enabled = result.bucketVersioning { addVersion(result.versionID, .enabled) }
    }

    /// - Parameter partCount: parts of the object, for the `-N` of a composite checksum.
    mutating func addChecksum(_ checksum: ObjectChecksum?, partCount: Int) {
        guard let checksum else { return }
        add(name: checksum.algorithm.headerName, value: checksum.text(partCount: partCount))
        add(name: "x-amz-checksum-type", value: checksum.kind.name)
    }

    /// - Parameter kind: of the checksum of the object that it is a part of.
    mutating func addChecksum(ofPart checksum: ObjectChecksum?, in kind: ObjectChecksum.Kind) {
        guard let checksum else { return }
        add(name: checksum.algorithm.headerName, value: Base64.encode(checksum.digest))
        add(name: "x-amz-checksum-type", value: kind.name)
    }

    /// What PutObject answers of the version it made.
    init(_ result: PutObjectResult) {
        self.init()
        add(result.etag)
        addVersion(madeBy: result)
        add(revision: result.revision)
        addChecksum(result.checksum, partCount: Int(result.etag.partCount))
    }
}

/// The `response-*` parameters: headers that the client wants otherwise.
enum ResponseOverrides {
    private static let headers: [(parameter: String, header: String)] = [
        ("response-content-type", "Content-Type"), ("response-content-language", "Content-Language"),
        ("response-expires", "Expires"), ("response-cache-control", "Cache-Control"),
        ("response-content-disposition", "Content-Disposition"), ("response-content-encoding", "Content-Encoding"),
    ]

    /// - Throws: `InvalidArgument` for a value with control characters: it would end the header and begin another.
    static func apply(_ query: S3Query, to response: inout HTTPResponseHeaders) throws(S3Error) {
        guard query.items.contains(where: { $0.name.hasPrefix("response-") }) else { return }
        for (parameter, header) in headers {
            guard let value = query.bytes(parameter) else { continue }
            guard value.allSatisfy({ ($0 >= 0x20 || $0 == 0x09) && $0 != 0x7F }),
                let text = String(validating: value, as: UTF8.self)
            else {
                throw .invalidArgument(
                    "The value of \(parameter) is not a valid header value.", name: parameter, value: Base64URL.encode(value))
            }
            response.replaceOrAdd(name: header, value: text)
        }
    }
}
