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

    /// The engine returns about 1 MiB at most, which is in memory as its result, as a message and encoded.
    static var pageByteCount: Int { 3 << 20 }

    package func service() throws -> GRPCService {
        try GRPCService(
            name: Self.name, descriptorSet: MetadataProtos.descriptorSet, onFailure: logRefusal,
            account: { [self] context in account(of: context) },
            methods: takingTurns([
                "CreateBucket": GRPCMethod.unary(createBucket).costly,
                "DeleteBucket": GRPCMethod.unary(deleteBucket).costly,
                "GetBucket": GRPCMethod.unary(getBucket).costly,
                "ListBuckets": GRPCMethod.unary(listBuckets).reserving(Self.pageByteCount).costly,
                "SetBucketVersioning": GRPCMethod.unary(setBucketVersioning).costly,
                "PutObject": .unary(putObject),
                "UploadObject": .clientStream(uploadObject),
                "GetObject": GRPCMethod.unary(getObject).reserving(VersionBody.inlineByteCountMax),
                "DownloadObject": whileCallerIsValid(downloadObject),
                "DeleteObject": .unary(deleteObject),
                "RenameObject": GRPCMethod.unary(renameObject).costly,
                "RenamePrefix": GRPCMethod.unary(renamePrefix).reserving(Self.pageByteCount).costly,
                "SetObjectTags": GRPCMethod.unary(setObjectTags).costly,
                "ListObjects": whileCallerIsValid(listObjects),
                "ListObjectVersions": whileCallerIsValid(listObjectVersions),
                "CreateMultipartUpload": GRPCMethod.unary(createMultipartUpload).costly,
                "UploadPart": .clientStream(uploadPart),
                "CompleteMultipartUpload": GRPCMethod.unary(completeMultipartUpload).costly,
                "AbortMultipartUpload": GRPCMethod.unary(abortMultipartUpload).costly,
                "ListParts": GRPCMethod.unary(listParts).reserving(Self.pageByteCount).costly,
                "ListMultipartUploads": GRPCMethod.unary(listMultipartUploads).reserving(Self.pageByteCount).costly,
                // The field is `operations.get`. Results are copied only while the response is made, so they count once.
                "Commit": GRPCMethod.unary(commit).reserving(ReadResult.byteCountMax, ifField: [1, 6]),
                "Watch": whileCallerIsValid(watch).endless,
                "ListReleasedBodies": GRPCMethod.unary(listReleasedBodies).reserving(Self.pageByteCount).costly,
                "AcknowledgeReleasedBodies": .unary(acknowledgeReleasedBodies),
                "GrantLease": .unary(grantLease),
                "KeepAlive": GRPCMethod.stream(keepAlive).endless,
                "RevokeLease": .unary(revokeLease),
                "GetLease": GRPCMethod.unary(getLease).reserving(Self.pageByteCount).costly,
                "GetFeatures": .unary(getFeatures),
            ]))
    }

    /// At least the state that was read or written.
    var appliedIndex: UInt64 { engine.appliedIndex ?? 0 }
}
