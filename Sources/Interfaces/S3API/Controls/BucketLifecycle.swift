import Authorization
import Engines
import HTTP1Server
import MetadataState
import NIOHTTP1
import TextFormats

extension S3Operations {
    private static var minimumSizeHeader: String { "x-amz-transition-default-minimum-object-size" }

    private static func minimumSize(varies: Bool) -> String { varies ? "varies_by_storage_class" : "all_storage_classes_128K" }

    func getBucketLifecycle(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bytes = try await stored(.lifecycle, request)
        guard
            let configuration = try request.answering({ () throws(EngineError) in try LifecycleConfiguration(document: bytes) })
        else { throw .missing("NoSuchLifecycleConfiguration", "The lifecycle configuration does not exist", request) }
        var response = try await reply(to: request, root: "LifecycleConfiguration", byteCountEstimate: 512 + 4 * bytes.count) {
            for rule in configuration.rules { $0.rule(rule) }
        }
        response.headers.add(name: Self.minimumSizeHeader, value: Self.minimumSize(varies: configuration.variesMinimumSize))
        return response
    }

    func putBucketLifecycle(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let minimumSize = request.headers.first(name: Self.minimumSizeHeader) ?? Self.minimumSize(varies: false)
        guard let varies = [false, true].first(where: { Self.minimumSize(varies: $0) == minimumSize }) else {
            throw .invalidRequest("Invalid TransitionDefaultMinimumObjectSize found: \(minimumSize)")
        }
        let bytes = try await document(of: request, root: "LifecycleConfiguration", byteCountMax: 4 << 20) {
            [engine] document throws(S3Error) in
            var configuration = try LifecycleConfiguration(document)
            try configuration.requireStores { engine.outsideStore(ofClass: $0) }
            configuration.variesMinimumSize = varies
            return configuration.encode()
        }
        guard let bytes else { throw .malformedXML }
        guard bytes.count <= BucketDocumentKind.lifecycle.byteCountMax else {
            throw .invalidRequest("The ids, prefixes and tags of all rules together must not exceed 1.5 MiB.")
        }
        var response = try await store(.lifecycle, bytes, request, status: .ok)
        response.headers.add(name: Self.minimumSizeHeader, value: minimumSize)
        return response
    }

    func deleteBucketLifecycle(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await store(.lifecycle, [], request, status: .noContent)
    }

    // MARK: Headers

    /// Adds `x-amz-expiration` if a rule expires the current version of the request's key.
    func addExpiration(
        size: UInt64, tags: [ResourceTag], modified: UInt64, _ request: borrowing ClientRequest,
        to headers: inout HTTPResponseHeaders
    ) {
        let rules = access.settings(for: request)?.lifecycle
        guard let deadline = rules?.expiration(key: request.key, size: size, tags: tags, modified: modified, day: lifecycleDay)
        else { return }
        let id = deadline.escapedRuleID
        headers.add(name: "x-amz-expiration", byteCountMax: 26 + HTTPDate.byteCount + id.utf8.count) { text in
            text.append("expiry-date=\"")
            HTTPDate.write(milliseconds: deadline.shownMilliseconds, to: &text)
            text.append("\", rule-id=\"")
            text.append(copying: id)
            text.append("\"")
        }
    }

    /// Adds when a rule aborts the upload, if one does.
    func addAbortion(initiated: UInt64, _ request: ClientRequest, to headers: inout HTTPResponseHeaders) {
        let rules = access.settings(for: request)?.lifecycle
        guard let deadline = rules?.uploadExpiration(key: request.key, initiated: initiated, day: lifecycleDay) else { return }
        headers.add(name: "x-amz-abort-date", value: HTTPDate.text(milliseconds: deadline.shownMilliseconds))
        headers.add(name: "x-amz-abort-rule-id", value: deadline.escapedRuleID)
    }
}

extension LifecycleConfiguration.Deadline {
    /// At most the last day of the year 9999.
    fileprivate var shownMilliseconds: UInt64 { min(milliseconds, 253_402_214_400_000) }

    fileprivate var escapedRuleID: String {
        let id = ruleID
        let bytes = id.utf8.span
        for index in bytes.indices where !PathEscape.isUnreserved(bytes[index]) { return PathEscape.encode(Array(id.utf8)) }
        return id
    }
}

extension XMLWriter {
    fileprivate mutating func rule(_ rule: LifecycleRule) {
        open("Rule")
        element("ID", rule.id)
        filter(rule.filter)
        element("Status", rule.isEnabled ? "Enabled" : "Disabled")
        if rule.expirationDays != nil || rule.expirationDateMilliseconds != nil || rule.expiredMarkers != .unset {
            open("Expiration")
            if let days = rule.expirationDays { element("Days", days) }
            if let date = rule.expirationDateMilliseconds { element("Date", milliseconds: date) }
            if rule.expiredMarkers != .unset { element("ExpiredObjectDeleteMarker", rule.expiredMarkers == .remove) }
            close("Expiration")
        }
        if rule.noncurrentDays != nil || rule.newerNoncurrentVersions != nil {
            open("NoncurrentVersionExpiration")
            if let days = rule.noncurrentDays { element("NoncurrentDays", days) }
            if let count = rule.newerNoncurrentVersions { element("NewerNoncurrentVersions", count) }
            close("NoncurrentVersionExpiration")
        }
        if let days = rule.abortUploadDays {
            open("AbortIncompleteMultipartUpload")
            element("DaysAfterInitiation", days)
            close("AbortIncompleteMultipartUpload")
        }
        for action in rule.transitions where action.kind != .noncurrentDays {
            open("Transition")
            if action.kind == .date { element("Date", milliseconds: action.value) } else { element("Days", action.value) }
            element("StorageClass", action.storageClass)
            close("Transition")
        }
        for action in rule.transitions where action.kind == .noncurrentDays {
            open("NoncurrentVersionTransition")
            element("NoncurrentDays", action.value)
            if let count = action.newerVersionCount { element("NewerNoncurrentVersions", count) }
            element("StorageClass", action.storageClass)
            close("NoncurrentVersionTransition")
        }
        close("Rule")
    }

    private mutating func filter(_ filter: LifecycleFilter) {
        if filter.form != .rulePrefix { open("Filter") }
        if filter.form == .and { open("And") }
        if filter.hasPrefix { element("Prefix", filter.prefix) }
        for tag in filter.tags {
            open("Tag")
            element("Key", tag.key)
            element("Value", tag.value)
            close("Tag")
        }
        if let size = filter.sizeGreaterThan { element("ObjectSizeGreaterThan", size) }
        if let size = filter.sizeLessThan { element("ObjectSizeLessThan", size) }
        if filter.form == .and { close("And") }
        if filter.form != .rulePrefix { close("Filter") }
    }
}

extension S3Error {
    /// The bucket does not have that configuration.
    static func missing(_ code: String, _ message: String, _ request: S3Request) -> S3Error {
        S3Error(code, .notFound, message, details: [Detail("BucketName", request.bucket)])
    }
}
