import GRPCServer
import Metadata
import S3API
import SwiftProtobuf

extension MetadataService {
    func createBucket(_ message: RPCCreateBucketRequest, _ context: GRPCContext) -> GRPCReply<RPCCreateBucketResponse> {
        answer(
            context,
            UnaryCall(request: { S3Request(.createBucket, by: $0, bucket: message.bucket) }) { request throws(S3Error) in
                try BucketName.validate(new: request.bucket)
                let documents = try await s3.operations.documentsOfNewBucket(request)
                try await request.answering { () async throws(MetadataError) in
                    try await engine.createBucket(
                        CreateBucket(name: request.bucket, owner: request.identity.owner, location: "", documents: documents))
                }
                return .with { $0.appliedIndex = appliedIndex }
            })
    }

    func deleteBucket(_ message: RPCDeleteBucketRequest, _ context: GRPCContext) -> GRPCReply<RPCDeleteBucketResponse> {
        answer(
            context,
            UnaryCall(request: { S3Request(.deleteBucket, by: $0, bucket: message.bucket) }) { request throws(S3Error) in
                let bucket = try request.bucketReference()
                try await request.answering { () async throws(MetadataError) in
                    try await engine.deleteBucket(DeleteBucket(bucket: bucket))
                }
                return .with { $0.appliedIndex = appliedIndex }
            })
    }

    func getBucket(_ message: RPCGetBucketRequest, _ context: GRPCContext) -> GRPCReply<RPCGetBucketResponse> {
        answer(
            context,
            UnaryCall(request: { caller throws(S3Error) in
                S3Request(.headBucket, by: caller, bucket: message.bucket, read: try ReadOptions(message.read))
            }) { request throws(S3Error) in
                let bucket = try request.bucketReference()
                let info = try await request.answering { () async throws(MetadataError) in
                    try await engine.getBucket(bucket, read: request.read)
                }
                return .with { $0.bucket = RPCBucket(info) }
            })
    }

    func listBuckets(_ message: RPCListBucketsRequest, _ context: GRPCContext) -> GRPCReply<RPCListBucketsResponse> {
        answer(
            context,
            UnaryCall(request: { S3Request(.listBuckets, by: $0) }) { request throws(S3Error) in
                let wanted = ListBuckets(
                    owner: request.identity.owner.canonicalID, prefix: message.prefix, startAfter: message.startAfter)
                let page = try await request.answering { () async throws(MetadataError) in
                    try await engine.listBuckets(wanted, read: request.read)
                }
                return .with {
                    $0.buckets = page.buckets.map(RPCBucket.init)
                    $0.nextStartAfter = page.nextStartAfter ?? ""
                }
            })
    }

    func setBucketVersioning(
        _ message: RPCSetBucketVersioningRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCSetBucketVersioningResponse> {
        answer(
            context,
            UnaryCall(request: { S3Request(.putBucketVersioning, by: $0, bucket: message.bucket) }) { request throws(S3Error) in
                let versioning: BucketVersioning
                switch message.versioning {
                case .enabled: versioning = .enabled
                case .suspended: versioning = .suspended
                case .unversioned, .UNRECOGNIZED: throw .invalid("versioning must be ENABLED or SUSPENDED")
                }
                let bucket = try request.bucketReference()
                try await request.answering { () async throws(MetadataError) in
                    try await engine.setBucketVersioning(SetBucketVersioning(bucket: bucket, versioning: versioning))
                }
                return .with { $0.appliedIndex = appliedIndex }
            })
    }
}
