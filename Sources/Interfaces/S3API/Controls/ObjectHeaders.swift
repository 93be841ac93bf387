import AccessPolicy
import Authorization
import Engines
import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

/// Lock, encryption and expiry in the requests and responses of objects. Each function leaves at once for a plain object.
extension S3Operations {
    /// What a PutObject, a CopyObject or a CreateMultipartUpload asks for, with the bucket's default encryption.
    func protection(of request: S3Request) throws(S3Error) -> ProtectionRequest? {
        guard request.facts.mentionsProtection else {
            if request.facts.right?.documents == nil { return nil }
            return ProtectionRequest(encryption: try objects.encryption(nil, for: request.facts))
        }
        var lock = try ObjectLock(request.headers, now: request.facts.nowMilliseconds)
        // Some clients send this to every bucket.
        if lock.legalHold == .off, engine.bucketAtHand(request.bucket)?.controls.hasLock != true { lock.legalHold = .unset }
        if lock.retention != nil, request.operation == .putObject, !request.facts.origin.isForm,
            !Self.hasIntegrityHeader(request.headers), !request.facts.origin.contentHash.coversBody
        {
            throw .invalidRequest(
                "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters")
        }
        return ProtectionRequest(
            lock: lock, encryption: try objects.encryption(try requestedEncryption(request), for: request.facts),
            originalMilliseconds: try originalTime(request))
    }

    /// An old date makes the object expire sooner, so it needs a permission of its own.
    private func originalTime(_ request: S3Request) throws(S3Error) -> UInt64? {
        let name = "x-amz-rustfs-last-modified"
        guard let text = request.headers.first(name: name) else { return nil }
        guard try access.allows(.replicateObject, by: request.facts) else {
            throw .accessDenied("The header \(name) requires the permission s3:ReplicateObject.")
        }
        guard let time = ISODate.milliseconds(text) else {
            throw .invalidArgument("The modification time must be provided in ISO 8601 format", name: name, value: text)
        }
        return time
    }

    /// For the response to a request that has made a version.
    func describe(
        _ result: PutObjectResult, of put: PutObject, _ request: borrowing S3Request, in headers: inout HTTPResponseHeaders
    ) { describe(result, protection: put.protection, tags: put.attributes.tags, request, in: &headers) }

    @inline(__always)
    func describe(
        _ result: PutObjectResult, protection: ObjectProtection?, tags: @autoclosure () -> [ResourceTag],
        _ request: borrowing S3Request, in headers: inout HTTPResponseHeaders
    ) {
        if let protection { headers.add(protection.encryption, answering: request.headers, withContext: true) }
        guard request.facts.right?.documents != nil else { return }
        let modified = result.isEventual ? request.facts.nowMilliseconds : result.lastModifiedMilliseconds
        addExpiration(size: result.size, tags: tags(), modified: modified, request.facts, to: &headers)
    }

    /// For the response to a GetObject or a HeadObject. As on AWS, a lock is shown only to callers who may ask for it.
    func describe(_ info: ObjectInfo, _ request: borrowing S3Request, in response: inout HTTPResponse) throws(S3Error) {
        if request.facts.right?.documents != nil, info.isLatest, info.lease == 0 {
            addExpiration(
                size: info.size, tags: info.attributes.tags, modified: info.ageStartMilliseconds, request.facts,
                to: &response.headers)
        }
        guard let lock = info.protection?.lock else { return }
        response.headers.add(info.protection?.encryption, answering: request.headers)
        if let retention = lock.retention, try access.allows(.getObjectRetention, on: info, by: request.facts) {
            response.headers.add(name: "x-amz-object-lock-mode", value: retention.mode.name)
            response.headers.add(
                name: "x-amz-object-lock-retain-until-date", value: ISODate.text(milliseconds: retention.untilMilliseconds))
        }
        if let hold = lock.legalHold.name, try access.allows(.getObjectLegalHold, on: info, by: request.facts) {
            response.headers.add(name: "x-amz-object-lock-legal-hold", value: hold)
        }
    }
}

extension ContentHash {
    fileprivate var coversBody: Bool {
        switch self {
        case .unsigned: false
        case .sha256: true
        case .chunked(let isSigned, _): isSigned
        }
    }
}
