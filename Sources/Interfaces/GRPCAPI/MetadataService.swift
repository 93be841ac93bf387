package import Authorization
package import Engines
package import GRPCServer
import MetadataState
package import SharedOperations
package import Telemetry

/// The service of Protos/rustfs/metadata/v1/metadata.proto: the same decisions and checks as S3's, over the same engine.
package struct MetadataService<Engine: ObjectEngine>: Sendable {
    let authority: AccessAuthority<Engine>
    let objects: ObjectOperations<Engine>
    let coordinator: Coordinator
    let limits: S3Limits
    let failures: FailureLog
    let changeTail = ChangeTail()

    var engine: Engine { access.engine }
    var access: AccessDecider<Engine> { objects.access }

    package init(
        _ objects: ObjectOperations<Engine>, coordinator: Coordinator, authority: AccessAuthority<Engine>, limits: S3Limits,
        failures: FailureLog
    ) {
        (self.objects, self.authority, self.limits, self.failures) = (objects, authority, limits, failures)
        self.coordinator = coordinator
    }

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
                "DownloadObject": whileCallerIsValid(downloadObject),
                "DeleteObject": .unary(deleteObject),
                "RenameObject": .unary(renameObject),
                "RenamePrefix": .unary(renamePrefix),
                "SetObjectTags": .unary(setObjectTags),
                "ListObjects": whileCallerIsValid(listObjects),
                "ListObjectVersions": whileCallerIsValid(listObjectVersions),
                "CreateMultipartUpload": .unary(createMultipartUpload),
                "UploadPart": .clientStream(uploadPart),
                "CompleteMultipartUpload": .unary(completeMultipartUpload),
                "AbortMultipartUpload": .unary(abortMultipartUpload),
                "ListParts": .unary(listParts),
                "ListMultipartUploads": .unary(listMultipartUploads),
                "Commit": .unary(commit),
                "Watch": whileCallerIsValid(watch).endless,
                "ListReleasedBodies": .unary(listReleasedBodies),
                "AcknowledgeReleasedBodies": .unary(acknowledgeReleasedBodies),
                "GrantLease": .unary(grantLease),
                "KeepAlive": GRPCMethod.stream(keepAlive).endless,
                "RevokeLease": .unary(revokeLease),
                "GetLease": .unary(getLease),
                "GetFeatures": .unary(getFeatures),
            ])
    }

    /// At least the state that was read or written.
    var appliedIndex: UInt64 { engine.appliedIndex ?? 0 }
}
