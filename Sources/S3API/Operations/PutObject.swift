import HTTPServer
package import Metadata
import NIOCore
import NIOHTTP1

extension S3Operations {
    /// PutObject.
    func putObject(_ request: S3Request) throws(S3Error) -> S3Answer {
        let put = try PutDescription(request, accessControlList: try accessControlList(of: request))
        if case .collected(let bytes, let digests) = request.body, bytes.readableBytes <= ObjectBody.inlineByteCountMax {
            return .put(put.request(with: ReceivedContent(body: .inline(bytes), digests: digests)))
        }
        return .later { [self] () async throws(S3Error) in HTTPResponse(try await storeObject(request, in: put.bucket)) }
    }

    /// Takes in the body of a PutObject, and makes the object.
    package func storeObject(
        _ request: S3Request, in bucket: BucketReference
    ) async throws(S3Error) -> PutObjectResult {
        let (content, admitted) = try await receiveContent(of: request) { () throws(S3Error) in
            try await checkBucket(bucket, request)
        }
        return try await naming(content, admitted) { request throws(S3Error) in
            let put = try PutDescription(request, accessControlList: try accessControlList(of: request))
            return try await request.answering { () async throws(MetadataError) in
                try await engine.putObject(put.request(with: content), consistency: request.write)
            }
        }
    }
}

extension HTTPResponse {
    /// What PutObject answers.
    init(_ result: PutObjectResult) {
        self.init(status: .ok, headers: HTTPResponseHeaders(result))
    }
}

/// What the head of a PutObject says.
final class PutDescription: Sendable {
    let bucket: BucketReference
    private let key: ObjectKey
    private let attributes: ObjectAttributes
    private let conditions: WriteConditions
    private let owner: Owner

    init(_ request: borrowing S3Request, accessControlList: String) throws(S3Error) {
        bucket = try request.bucketReference()
        key = try request.objectKey()
        var attributes = try ObjectAttributes(request.headers)
        attributes.accessControlList = accessControlList
        self.attributes = attributes
        conditions = try WriteConditions(writeHeaders: request.headers)
        owner = request.objectOwner
    }

    func request(with content: ReceivedContent) -> PutObject {
        PutObject(
            bucket: bucket, key: key, body: content.body, etag: ETag(md5: content.digests.md5),
            checksum: content.digests.checksum ?? content.digests.crc64.map(ObjectChecksum.init(crc64:)),
            attributes: attributes, owner: owner, conditions: conditions)
    }
}
