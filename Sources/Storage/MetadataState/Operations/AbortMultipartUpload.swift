/// Ends an upload and drops its parts.
package struct AbortMultipartUpload: Sendable {
    let upload: MultipartUploadReference

    package init(_ upload: MultipartUploadReference) { self.upload = upload }
}

extension AbortMultipartUpload: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .abortMultipartUpload(upload) }
    var targetBucket: BucketReference? { upload.bucket }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.abortMultipartUpload, body: nil, extraByteCount: 0, priority: .removing) }

    func encode(to encoder: inout OperationEncoder) { encoder.write(upload) }

    init(from decoder: inout OperationDecoder) throws(DecodingError) { upload = try decoder.readUpload() }
}
