package import Authorization
package import HTTP1Server
package import MetadataState
import NIOCore
package import NIOHTTP1
import SharedOperations
import TextFormats

/// What GetObject and HeadObject were asked for, and the decision on it once the version is known. No I/O.
package final class ObjectRead: Sendable {
    private let target: GetObject
    private let headers: HTTPHeaders
    private let query: S3Query
    private let partNumber: UInt16?
    private let ifRevision: UInt64?

    /// As `target`, in a state as new as the options ask for.
    func target(_ options: ReadOptions) -> GetObject {
        var target = target
        target.read = options
        return target
    }

    var wantsChecksum: Bool { headers.first(name: "x-amz-checksum-mode").map { ASCIICase.equal($0, "ENABLED") } ?? false }

    package enum Plan: Sendable {
        case notModified(HTTPResponseHeaders)
        /// 200 or 206 with these bytes of the object.
        case send(HTTPResponseStatus, HTTPResponseHeaders, Range<UInt64>)
    }

    package init(_ request: borrowing S3Request) throws(S3Error) {
        target = try GetObject(request.facts)
        partNumber = try request.partNumber()
        ifRevision = request.facts.ifRevision
        headers = request.headers
        query = request.query
        if partNumber != nil, headers.contains(name: "range") {
            throw .invalidRequest("Cannot specify both Range header and partNumber query parameter")
        }
    }

    /// - Throws: `PreconditionFailed`, `InvalidRange`, `InvalidPartNumber`, `InvalidArgument` (a `response-*` value).
    package func plan(_ info: ObjectInfo) throws(S3Error) -> Plan {
        if let ifRevision { try info.require(revision: ifRevision) }
        // Most reads have none.
        let conditions = headers.contains { ASCIICase.hasPrefix($0.name, "if-") } ? ReadConditions(headers) : ReadConditions()
        switch conditions.evaluate(etag: info.etag, lastModifiedMilliseconds: info.lastModifiedMilliseconds) {
        case .proceed: break
        case .failed(let condition): throw info.refusal(.preconditionFailed(condition))
        case .notModified:
            var response = HTTPResponseHeaders()
            response.addValidators(info)
            return .notModified(response)
        }
        let range = try requestedRange(info)
        var response = HTTPResponseHeaders(whole: info)
        if wantsChecksum {
            addChecksum(of: range ?? 0..<info.size, info, to: &response)
        }
        if partNumber != nil, !info.parts.isEmpty {
            response.add(name: "x-amz-mp-parts-count", value: String(info.parts.count))
        }
        if let range {
            response.add(name: "Content-Range", value: "bytes \(range.lowerBound)-\(range.upperBound - 1)/\(info.size)")
        }
        try ResponseOverrides.apply(query, to: &response)
        return .send(range == nil ? .ok : .partialContent, response, range ?? 0..<info.size)
    }

    /// Clients compare the checksum with the bytes that they get, so there is one only for the whole object and for exactly one part. As
    /// on AWS, parts show theirs if the object's is composite.
    private func addChecksum(of range: Range<UInt64>, _ info: ObjectInfo, to response: inout HTTPResponseHeaders) {
        guard let checksum = info.checksum else { return }
        let isWhole = range == 0..<info.size
        if isWhole, partNumber == nil || checksum.kind == .fullObject {
            return response.addChecksum(checksum, partCount: max(1, info.parts.count))
        }
        guard checksum.kind == .composite else { return }
        var offset: UInt64 = 0
        for part in info.parts {
            if offset == range.lowerBound, part.size == range.upperBound - range.lowerBound {
                return response.addChecksum(ofPart: part.checksum, in: .composite)
            }
            offset &+= part.size
        }
    }

    /// - Parameter bytes: of the whole object; `nil`: they are left out, as the request is a HeadObject.
    func response(to info: ObjectInfo, _ bytes: ByteBuffer?) throws(S3Error) -> HTTPResponse {
        switch try plan(info) {
        case .notModified(let headers): return HTTPResponse(status: .notModified, headers: headers)
        case .send(let status, let headers, let range):
            let byteCount = range.upperBound - range.lowerBound
            guard let bytes else { return HTTPResponse(status: status, headers: headers, body: .omitted(byteCount: byteCount)) }
            let start = bytes.readerIndex + Int(range.lowerBound)
            guard let slice = bytes.getSlice(at: start, length: Int(byteCount)) else {
                throw .internalError(because: "an object has fewer bytes than its record says")
            }
            return HTTPResponse(status: status, headers: headers, body: .bytes(slice))
        }
    }

    /// `nil`: the whole object, as 200.
    private func requestedRange(_ info: ObjectInfo) throws(S3Error) -> Range<UInt64>? {
        if let partNumber { return try range(ofPart: partNumber, info) }
        guard let header = headers.first(name: "range"), let range = ByteRange(header: header), ifRangeHolds(info) else {
            return nil
        }
        // The last bytes of no bytes are all of them, and no `Content-Range` could say that.
        if case .suffix(1...) = range, info.size == 0 { return nil }
        guard let resolved = range.resolved(size: info.size) else {
            throw S3Error(
                "InvalidRange", .rangeNotSatisfiable, "The requested range is not satisfiable",
                details: [
                    S3Error.Detail("RangeRequested", header), S3Error.Detail("ActualObjectSize", String(info.size)),
                ],
                headers: [S3Error.Detail("Content-Range", "bytes */\(info.size)")])
        }
        return resolved
    }

    /// An object of one piece is its own first part.
    private func range(ofPart number: UInt16, _ info: ObjectInfo) throws(S3Error) -> Range<UInt64>? {
        if info.parts.isEmpty {
            guard number == 1 else { throw invalidPartNumber(number, partCount: 1) }
            return info.size == 0 ? nil : 0..<info.size
        }
        var offset: UInt64 = 0
        for part in info.parts {
            // The sum of the parts is the object's size, which fits in 64 bits; a record where it does not is damage.
            let (end, overflow) = offset.addingReportingOverflow(part.size)
            guard !overflow, end <= info.size else { throw .internalError(because: "the parts of an object exceed its size") }
            if part.number == number { return part.size == 0 ? nil : offset..<end }
            offset = end
        }
        throw invalidPartNumber(number, partCount: info.parts.count)
    }

    private func invalidPartNumber(_ number: UInt16, partCount: Int) -> S3Error {
        S3Error(
            "InvalidPartNumber", .rangeNotSatisfiable, "The requested partnumber is not satisfiable",
            details: [
                S3Error.Detail("PartNumberRequested", String(number)), S3Error.Detail("ActualPartCount", String(partCount)),
            ])
    }

    /// RFC 9110, section 13.1.5: the range counts only while the version is the one the client has; otherwise the whole is sent.
    private func ifRangeHolds(_ info: ObjectInfo) -> Bool {
        guard let value = headers.first(name: "if-range") else { return true }
        if let date = HTTPDate.milliseconds(value) { return date / 1000 == info.lastModifiedMilliseconds / 1000 }
        return ETagMatch.list([value], weak: false).contains { $0 != .any && $0.matches(info.etag) }
    }
}
