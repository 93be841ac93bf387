package import GRPCServer
package import Metadata
package import S3API

/// The service of Protos/rustfs/metadata/v1/metadata.proto: what S3's operations decide and check, over the same engine.
package struct MetadataService<Engine: MetadataEngine>: Sendable {
    /// Has the credentials, the policies and the clock.
    let s3: S3Service<Engine>
    let changeTail = ChangeTail()

    var engine: Engine { s3.engine }
    var access: AccessDecider<Engine> { s3.operations.access }

    package init(_ s3: S3Service<Engine>) { self.s3 = s3 }

    package static var name: String { "rustfs.metadata.v1.Metadata" }

    package func service() throws -> GRPCService {
        try GRPCService(
            name: Self.name, descriptorSet: MetadataProtos.descriptorSet, onFailure: logRefusal,
            methods: [
                "CreateBucket": .unary(createBucket),
                "DeleteBucket": .unary(deleteBucket),
                "GetBucket": .unary(getBucket),
                "ListBuckets": .unary(listBuckets),
                "SetBucketVersioning": .unary(setBucketVersioning),
                "PutObject": .unary(putObject),
                "UploadObject": .clientStream(uploadObject),
                "GetObject": .unary(getObject),
                "DownloadObject": .serverStream(downloadObject),
                "DeleteObject": .unary(deleteObject),
                "RenameObject": .unary(renameObject),
                "RenamePrefix": .unary(renamePrefix),
                "SetObjectTags": .unary(setObjectTags),
                "ListObjects": .serverStream(listObjects),
                "ListObjectVersions": .serverStream(listObjectVersions),
                "CreateMultipartUpload": .unary(createMultipartUpload),
                "UploadPart": .clientStream(uploadPart),
                "CompleteMultipartUpload": .unary(completeMultipartUpload),
                "AbortMultipartUpload": .unary(abortMultipartUpload),
                "ListParts": .unary(listParts),
                "ListMultipartUploads": .unary(listMultipartUploads),
                "Commit": .unary(commit),
                "Watch": GRPCMethod.serverStream(watch).endless,
            ])
    }

    /// At least the state that was read or written.
    var appliedIndex: UInt64 { engine.appliedIndex ?? 0 }
}
