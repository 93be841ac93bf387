import AccessPolicy
import Authorization
import Engines
import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

/// The operations of object lock. The state machine enforces it.
extension S3Operations {
    // MARK: Buckets

    func getObjectLockConfiguration(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let controls = try await bucketInfo(request).controls
        guard controls.hasLock else {
            throw .missing(
                "ObjectLockConfigurationNotFoundError", "Object Lock configuration does not exist for this bucket", request)
        }
        return try await reply(to: request, root: "ObjectLockConfiguration", byteCountEstimate: 512) { document in
            document.element("ObjectLockEnabled", "Enabled")
            guard let retention = controls.defaultRetention else { return }
            document.raw("<Rule><DefaultRetention>")
            document.element("Mode", retention.mode.name)
            document.element(retention.isInYears ? "Years" : "Days", retention.count)
            document.raw("</DefaultRetention></Rule>")
        }
    }

    func putObjectLockConfiguration(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bucket = try request.bucketReference()
        let change = try await document(of: request, root: "ObjectLockConfiguration", byteCountMax: 64 << 10) {
            document throws(S3Error) in
            try document.expect("ObjectLockEnabled", "Rule")
            _ = try document.required("ObjectLockEnabled") { $0 == "Enabled" ? $0 : nil }
            return SetBucketLock(bucket: bucket, defaultRetention: try document.child("Rule").map(DefaultRetention.init(rule:)))
        }
        guard let change else { throw .malformedXML }
        try await engine.write(change, for: request.facts)
        let period = change.defaultRetention.map { "\($0.mode.name) for \($0.count)\($0.isInYears ? "y" : "d")" }
        return HTTPResponse(status: .ok, headers: [:]).auditing("default_retention", period ?? "none")
    }

    /// Creates a bucket with versioning and object lock, in one transaction.
    func createLockedBucket(_ creation: CreateBucket) async throws(EngineError) {
        let bucket = BucketReference(name: creation.name, requiredOwner: nil)
        let changes = [
            creation.change, SetBucketVersioning(bucket: bucket, versioning: .enabled).change,
            SetBucketLock(bucket: bucket).change,
        ]
        if case .refused(_, let error) = try await engine.commit(changes) { throw error }
    }

    // MARK: Versions

    func getObjectRetention(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        guard let retention = try await lock(request)?.retention else { throw .noLock }
        return try await reply(to: request, root: "Retention", byteCountEstimate: 512) { document in
            document.element("Mode", retention.mode.name)
            document.element("RetainUntilDate", milliseconds: retention.untilMilliseconds)
        }
    }

    func getObjectLegalHold(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        guard let status = try await lock(request)?.legalHold.name else { throw .noLock }
        return try await reply(to: request, root: "LegalHold", byteCountEstimate: 512) { $0.element("Status", status) }
    }

    /// An empty document removes the retention.
    func putObjectRetention(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await requireLock(request)
        let now = request.facts.nowMilliseconds
        // SDKs differ in the name of the root element.
        let lock = try await document(of: request, root: nil, byteCountMax: 64 << 10) { document throws(S3Error) in
            guard document.name.hasSuffix("Retention") else { throw S3Error.malformedXML }
            try document.expect("Mode", "RetainUntilDate")
            if document.children.isEmpty { return ObjectLock() }
            let mode = try document.required("Mode", RetentionMode.init(name:))
            let until = try document.required("RetainUntilDate", ISODate.milliseconds)
            return ObjectLock(retention: try Retention(mode, until: until, now: now, name: "RetainUntilDate"))
        }
        guard let lock else { throw .malformedXML }
        let text = lock.retention.map { "\($0.mode.name) until \(ISODate.text(milliseconds: $0.untilMilliseconds))" }
        return try await set(.retention(lock.retention), seenAs: lock, request).auditing("retention", text ?? "none")
    }

    func putObjectLegalHold(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await requireLock(request)
        let hold = try await document(of: request, root: nil, byteCountMax: 64 << 10) { document throws(S3Error) in
            guard document.name.hasSuffix("LegalHold") else { throw S3Error.malformedXML }
            try document.expect("Status")
            return try document.required("Status", LegalHold.init(name:))
        }
        guard let hold else { throw .malformedXML }
        return try await set(.legalHold(isOn: hold == .on), seenAs: ObjectLock(legalHold: hold), request)
            .auditing("legal_hold", hold == .on ? "ON" : "OFF")
    }

    /// Nil unless the request asks to bypass governance mode and its caller may. The header alone changes nothing.
    func governanceBypass(_ headers: HTTPHeaders, by request: ClientRequest) throws(S3Error) -> LockRelease? {
        guard let value = headers.first(name: "x-amz-bypass-governance-retention"), ASCIICase.equal(value, "true"),
            try access.allows(.bypassGovernanceRetention, by: request)
        else { return nil }
        return LockRelease(bypassesGovernance: true)
    }

    private func set(_ setting: SetObjectLock.Setting, seenAs lock: ObjectLock, _ request: S3Request) async throws(S3Error)
        -> HTTPResponse
    {
        let facts = try access.checked(ObjectProtection(lock: lock), for: request.facts)
        let change = SetObjectLock(
            bucket: try facts.bucketReference(), key: try facts.objectKey(), versionID: try facts.versionID(), setting,
            release: try governanceBypass(request.headers, by: facts) ?? LockRelease())
        let result = try await engine.write(change, for: facts)
        var headers = HTTPResponseHeaders()
        headers.addVersion(result.versionID, result.bucketVersioning)
        return HTTPResponse(status: .ok, headers: headers)
    }

    private func lock(_ request: S3Request) async throws(S3Error) -> ObjectLock? {
        try await requireLock(request)
        return try await objects.objectInfo(request.facts).protection?.lock
    }

    private func requireLock(_ request: S3Request) async throws(S3Error) {
        guard try await bucketInfo(request).controls.hasLock else { throw S3Error(EngineError(.lockNotEnabled)) }
    }
}

extension ObjectLock {
    /// What the headers of a new object ask for.
    init(_ headers: HTTPHeaders, now: UInt64) throws(S3Error) {
        let (modeName, dateName, holdName) = (
            "x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date", "x-amz-object-lock-legal-hold"
        )
        self.init()
        if let text = headers.first(name: holdName) {
            guard let hold = LegalHold(name: text) else {
                throw .invalidArgument("Legal Hold must be either of 'ON' or 'OFF'", name: holdName, value: text)
            }
            legalHold = hold
        }
        switch (headers.first(name: modeName), headers.first(name: dateName)) {
        case (nil, nil): break
        case (let name?, let date?):
            guard let mode = RetentionMode(name: name) else {
                throw .invalidArgument("Unknown wormMode directive.", name: modeName, value: name)
            }
            guard let until = ISODate.milliseconds(date) else {
                throw .invalidArgument("The retain until date must be provided in ISO 8601 format", name: dateName, value: date)
            }
            retention = try Retention(mode, until: until, now: now, name: dateName)
        case (let mode, _):
            throw .invalidArgument(
                "\(dateName) and \(modeName) must both be supplied", name: mode == nil ? modeName : dateName, value: "")
        }
    }
}

extension Retention {
    fileprivate init(_ mode: RetentionMode, until: UInt64, now: UInt64, name: String) throws(S3Error) {
        guard until > now else {
            throw .invalidArgument(
                "The retain until date must be in the future!", name: name, value: ISODate.text(milliseconds: until))
        }
        self.init(mode: mode, untilMilliseconds: until)
    }
}

extension DefaultRetention {
    fileprivate init(rule: XMLElement) throws(S3Error) {
        try rule.expect("DefaultRetention")
        guard let element = rule.child("DefaultRetention") else { throw .malformedXML("Rule needs DefaultRetention") }
        try element.expect("Mode", "Days", "Years")
        let mode = try element.required("Mode", RetentionMode.init(name:))
        let (days, years) = (try element.parsed("Days") { Int32($0) }, try element.parsed("Years") { Int32($0) })
        guard let count = days ?? years, days == nil || years == nil else {
            throw .malformedXML("DefaultRetention needs either Days or Years")
        }
        self.init(mode: mode, count: UInt64(clamping: count), isInYears: years != nil)
        guard isValid else {
            throw .invalidArgument(
                count > 0
                    ? "Default retention period is too large." : "Default retention period must be a positive integer value.",
                name: isInYears ? "Years" : "Days", value: "\(count)")
        }
    }
}

extension S3Error {
    fileprivate static var noLock: S3Error {
        S3Error("NoSuchObjectLockConfiguration", .notFound, "The specified object does not have a ObjectLock configuration")
    }
}
