import Authorization
import Engines
import HTTP1Server
import MetadataState
import NIOCore
import NIOHTTP1
import SharedOperations

extension S3Operations {
    /// PutObject.
    func putObject(_ request: S3Request) throws(S3Error) -> S3Answer {
        let put = try description(of: request)
        if case .collected(let bytes, let digests) = request.body, bytes.readableBytes <= VersionBody.inlineByteCountMax,
            !engine.readsThrough(request.facts.bucket)
        {
            guard let wanted = put.protection?.encryption else {
                return .put(put.request(.inline(bytes), digests, cipher: nil))
            }
            if let cipher = try objects.newCipherAtHand(wanted) {
                return .put(put.request(.inline(bytes), digests, cipher: cipher))
            }
        }
        return .later { [self] () async throws(S3Error) in
            let stored = try await objects.storeObject(try request.bodyToStore(), request.facts) { facts throws(S3Error) in
                try description(of: request.with(facts))
            }
            return response(stored.result, to: stored.put, request)
        }
    }

    /// What PutObject answers.
    func response(_ result: PutObjectResult, to put: PutObject, _ request: borrowing S3Request) -> HTTPResponse {
        if result.isEventual { request.facts.noteEventualWrite() }
        var headers = HTTPResponseHeaders(result)
        // The state has only the masked checksum.
        if case nil = result.checksum, case .collected(_, let digests) = request.body {
            headers.addChecksum(digests.objectChecksum, partCount: 0)
        }
        describe(result, of: put, request, in: &headers)
        return HTTPResponse(status: .ok, headers: headers)
    }

    private func description(of request: S3Request) throws(S3Error) -> PutDescription {
        let list = try accessControlList(of: request)
        return try PutDescription(request.facts, protection: try protection(of: request)) { () throws(S3Error) in
            var attributes = try StoredAttributes(request.headers)
            attributes.accessControlList = list
            return attributes
        }
    }
}
