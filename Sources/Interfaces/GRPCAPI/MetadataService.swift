package import Authorization
package import Engines
package import GRPCServer
import MetadataState
package import SharedOperations
package import Telemetry

/// The service of Protos/rustfs/metadata/v1/metadata.proto: the same decisions and checks as S3's, over the same engine.
package struct MetadataService<Engine: ObjectEngine>: Sendable {
    let authority: AccessAuthority<Engine>
    let stages: Stages<Engine>
    let objects: ObjectOperations<Engine>
    let coordinator: Coordinator
    let limits: S3Limits
    let failures: FailureLog
    let watchedBodies = WatchedBodies()

    var engine: Engine { access.engine }
    var access: AccessDecider<Engine> { objects.access }

    package init(
        _ objects: ObjectOperations<Engine>, coordinator: Coordinator, authority: AccessAuthority<Engine>, limits: S3Limits,
        failures: FailureLog
    ) {
        (self.objects, self.authority, self.limits, self.failures) = (objects, authority, limits, failures)
        self.coordinator = coordinator
        stages = Stages(engine: objects.access.engine, authority: authority)
    }

    package static var name: String { "rustfs.metadata.v1.Metadata" }

    /// The engine returns about 1 MiB at most, which is in memory as its result, as a message and encoded.
    static var pageByteCount: Int { 3 << 20 }

    package func service() throws -> GRPCService {
        try GRPCService(
            name: Self.name, descriptorSet: MetadataProtos.descriptorSet, onFailure: logRefusal,
            account: { [self] context in account(of: context) },
            identify: { [self] record, context in identify(&record, context) },
            checkCluster: { [self] named, context in refusal(ofCallFor: named, context) },
            methods: takingTurns(calls.mapValues(\.method)))
    }

    private var calls: [String: CallRow] {
        [
            "CreateBucket": unary(createBucket, audit: .never).costly,
            "DeleteBucket": unary(deleteBucket, audit: .always).costly,
            "GetBucket": unary(getBucket, audit: .never).costly,
            "ListBuckets": unary(listBuckets, audit: .never).reserving(Self.pageByteCount).costly,
            "SetBucketVersioning": unary(setBucketVersioning, audit: .always).costly,
            "PutObject": CallRow(putObject, audit: .never, to: authority.audit),
            "UploadObject": clientStream(uploadObject, audit: .never),
            "GetObject": CallRow(getObject, audit: .never, to: authority.audit).reserving(VersionBody.inlineByteCountMax),
            "DownloadObject": serverStream(downloadObject, audit: .never),
            "DeleteObject": unary(deleteObject, audit: .never),
            "RenameObject": unary(renameObject, audit: .never).costly,
            "RenamePrefix": unary(renamePrefix, audit: .always).reserving(Self.pageByteCount).costly,
            "DeletePrefix": unary(deletePrefix, audit: .always).reserving(Self.pageByteCount).costly,
            "SetObjectTags": unary(setObjectTags, audit: .always).costly,
            "ListObjects": serverStream(listObjects, audit: .never),
            "ListObjectVersions": serverStream(listObjectVersions, audit: .never),
            "CreateMultipartUpload": unary(createMultipartUpload, audit: .never).costly,
            "UploadPart": clientStream(uploadPart, audit: .never),
            "CompleteMultipartUpload": unary(completeMultipartUpload, audit: .never).costly,
            "AbortMultipartUpload": unary(abortMultipartUpload, audit: .never).costly,
            "ListParts": unary(listParts, audit: .never).reserving(Self.pageByteCount).costly,
            "ListMultipartUploads": unary(listMultipartUploads, audit: .never).reserving(Self.pageByteCount).costly,
            // The field is `operations.get`. Results are copied only while the response is made, so they count once.
            "Commit": CallRow(commit, audit: .when { $0.deletesSeveralOrChangesTags }, to: authority.audit).reserving(
                ReadResult.byteCountMax, ifField: [1, 6]),
            "Watch": serverStream(watch, audit: .never).endless,
            "ListReleasedBodies": unary(listReleasedBodies, audit: .never).reserving(Self.pageByteCount).costly,
            "AcknowledgeReleasedBodies": unary(acknowledgeReleasedBodies, audit: .never),
            "GrantLease": unary(grantLease, audit: .never),
            "KeepAlive": stream(keepAlive, audit: .never).endless,
            "RevokeLease": unary(revokeLease, audit: .always),
            "GetLease": unary(getLease, audit: .never).reserving(Self.pageByteCount).costly,
            "GetFeatures": unary(getFeatures, audit: .never),
        ]
    }

    /// At least the state that was read or written.
    var appliedIndex: UInt64 { engine.appliedIndex ?? 0 }
}
