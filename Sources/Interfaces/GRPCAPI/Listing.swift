import AccessPolicy
import Authorization
import Engines
import GRPCServer
import HTTP1Server
import MetadataState
import SharedOperations
import SwiftProtobuf

extension MetadataService {
    private static var pageKeyCountMax: UInt64 { 1000 }

    /// A listing keeps a page for as long as its client takes to read it.
    private func reservePage(limit: UInt64, withBodies: Bool = false) async throws(GRPCStatus) {
        let keyCount = Int(limit == 0 ? Self.pageKeyCountMax : min(limit, Self.pageKeyCountMax))
        let byteCount = Self.pageByteCount * keyCount / Int(Self.pageKeyCountMax)
        try await KeptMemory.reserve(byteCount + (withBodies ? Self.contentsByteCount : 0), ifCancelled: GRPCStatus.cancelled)
    }

    func listObjects(
        _ message: RPCListObjectsRequest, _ context: GRPCContext, _ writer: GRPCResponseWriter<RPCListObjectsResponse>
    ) async throws(GRPCStatus) {
        try await reservePage(limit: message.limit, withBodies: message.withBodies)
        var failure: GRPCStatus?
        var end: RPCPosition?
        try await streaming { () async throws(S3Error) in
            let request = try ClientRequest(
                .listObjectsV2, by: try await newestCaller(context), bucket: message.bucket, prefix: message.prefix,
                read: try readOptions(message.read)
            ).limited(to: message.limit, delimiter: message.delimiter).asOf(message.hasAsOf ? message.asOf : nil)
            // Only before the first page can the right turn out to rest on what has changed: all pages are of one state.
            end = try await permittedInTurn(request, context) { request throws(S3Error) in
                var remaining = message.limit == 0 ? UInt64.max : message.limit
                var wanted = ListObjects(
                    bucket: try request.bucketReference(), prefix: Array(message.prefix.utf8),
                    delimiter: Array(message.delimiter.utf8), startAfter: Array(message.startAfter.utf8),
                    maxKeys: Int(min(remaining, Self.pageKeyCountMax)), moment: request.moment, read: request.read)
                wanted.endBefore = Array(message.endBefore.utf8)
                wanted.detail = message.withBodies ? try await detail(of: request, prefix: wanted.prefix) : .stamps
                var unknown: S3Error?
                let end = try await request.answering { () async throws(EngineError) in
                    try await engine.listAllObjects(wanted) { page in
                        do throws(S3Error) { try page.requireKnown(request) } catch {
                            unknown = error
                            return 0
                        }
                        remaining -= UInt64(page.objects.count + page.commonPrefixes.count)
                        do throws(GRPCStatus) {
                            try await write(page, of: wanted, listedBy: request, to: writer)
                            if remaining > 0, page.nextStartAfter != nil { try await CallTurn.take() }
                        } catch {
                            failure = error
                            return 0
                        }
                        return Int(min(remaining, Self.pageKeyCountMax))
                    }
                }
                if let unknown { throw unknown }
                return request.moment == nil ? RPCPosition(history: end.history, end.end) : nil
            }
        }
        if let failure { throw failure }
        if let end { try await writer.write(.with { $0.position = end }) }
    }

    /// What the pages need. Whole objects are read only if the right to their bodies has to be decided for each.
    private func detail(of listing: ClientRequest, prefix: [UInt8]) async throws(S3Error) -> ListObjects.Detail {
        // Policies see the id of a past version.
        if listing.moment != nil, listing.isDecidedByPolicies { return .contents }
        guard let mayRead = try await access.mayReadObjects(withPrefix: prefix, listedBy: listing) else { return .contents }
        return mayRead ? .bodies : .stamps
    }

    /// In one message, unless the bodies need more.
    private func write(
        _ page: ListObjectsPage, of wanted: ListObjects, listedBy request: ClientRequest,
        to writer: GRPCResponseWriter<RPCListObjectsResponse>
    ) async throws(GRPCStatus) {
        var showsBodies = !page.bodies.isEmpty
        if wanted.detail == .bodies {
            // A public access block of the owner's account takes effect during a listing.
            do throws(S3Error) { showsBodies = try await detail(of: request, prefix: wanted.prefix) == .bodies } catch {
                throw GRPCStatus(error)
            }
        }
        var message = EncodedListing(page, showsBodies: showsBodies, fullByteCount: Self.fullMessageByteCount)
        while true {
            switch message.fill() {
            case .needsContent(let object, let key):
                let content: RPCContent?
                do throws(S3Error) {
                    content =
                        wanted.detail == .bodies
                        ? try await self.content(of: object) : try await self.content(of: object, key: key, listedBy: request)
                } catch { throw GRPCStatus(error) }
                try message.appendNext(with: content)
            case .full:
                try await writer.write(GRPCEncodedMessage(encoded: message.take()))
                try await CallTurn.take()
            case .complete: return try await writer.write(GRPCEncodedMessage(encoded: message.take()))
            }
        }
    }

    func listObjectVersions(
        _ message: RPCListObjectVersionsRequest, _ context: GRPCContext,
        _ writer: GRPCResponseWriter<RPCListObjectVersionsResponse>
    ) async throws(GRPCStatus) {
        try await reservePage(limit: message.limit)
        var failure: GRPCStatus?
        let end: (history: UInt64, end: CommitPosition)
        do throws(S3Error) {
            let request = ClientRequest(
                .listObjectVersions, by: try await newestCaller(context), bucket: message.bucket,
                prefix: message.prefix, read: try readOptions(message.read)
            ).limited(to: message.limit, delimiter: message.delimiter)
            end = try await permittedInTurn(request, context) { request throws(S3Error) in
                var remaining = message.limit == 0 ? UInt64.max : message.limit
                var wanted = ListObjectVersions(
                    bucket: try request.bucketReference(), prefix: Array(message.prefix.utf8),
                    delimiter: Array(message.delimiter.utf8), keyMarker: Array(message.startAfter.utf8), versionMarker: nil,
                    maxKeys: Int(min(remaining, Self.pageKeyCountMax)), read: request.read)
                wanted.endBefore = Array(message.endBefore.utf8)
                return try await request.answering { () async throws(EngineError) in
                    try await engine.listAllVersions(wanted) { page in
                        remaining -= UInt64(page.versions.count + page.commonPrefixes.count)
                        do throws(GRPCStatus) {
                            try await writer.write(RPCListObjectVersionsResponse(page))
                            if remaining > 0, page.next != nil { try await CallTurn.take() }
                        } catch {
                            failure = error
                            return 0
                        }
                        return Int(min(remaining, Self.pageKeyCountMax))
                    }
                }
            }
        } catch { throw GRPCStatus(error) }
        if let failure { throw failure }
        try await writer.write(.with { $0.position = RPCPosition(history: end.history, end.end) })
    }
}

extension ClientRequest {
    /// The same with what else policies see of a listing.
    fileprivate func limited(to limit: UInt64, delimiter: String) -> ClientRequest {
        var request = self
        if !delimiter.isEmpty { request.options[.delimiter] = delimiter }
        if limit > 0 { request.options[.maxKeys] = "\(limit)" }
        return request
    }
}

extension RPCListObjectVersionsResponse {
    fileprivate init(_ page: ListObjectVersionsPage) {
        self.init()
        versions = page.versions.map { version in
            .with {
                $0.key = version.object.key.description
                $0.versionID = version.versionID.text
                $0.isLatest = version.isLatest
                $0.isDeleteMarker = version.isDeleteMarker
                $0.etag = version.isDeleteMarker ? "" : version.object.etag.unquoted
                $0.size = version.object.size
                $0.modifiedMs = version.object.lastModifiedMilliseconds
                $0.revision = version.revision
            }
        }
        commonPrefixes = page.commonPrefixes.map { String(decoding: $0, as: UTF8.self) }
    }
}
