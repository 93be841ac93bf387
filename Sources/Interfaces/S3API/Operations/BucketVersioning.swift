package import Authorization
package import HTTP1Server
import MetadataState
import NIOHTTP1
import TextFormats

extension S3Operations {
    /// GetBucketVersioning: an empty document for a bucket that was never versioned.
    package func getBucketVersioning(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bucket = try await bucketInfo(request)
        var document = XMLWriter(root: "VersioningConfiguration")
        switch bucket.versioning {
        case .unversioned: break
        case .enabled: document.element("Status", "Enabled")
        case .suspended: document.element("Status", "Suspended")
        }
        return HTTPResponse(status: .ok, headers: .xml, body: .bytes(document.finish(root: "VersioningConfiguration")))
    }

    /// PutBucketVersioning. There is no MFA delete.
    package func putBucketVersioning(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bucket = try request.bucketReference()
        if request.headers.contains(name: "x-amz-mfa") { throw .notImplemented(header: "x-amz-mfa") }
        let versioning = try await document(
            of: request, root: "VersioningConfiguration", byteCountMax: 64 << 10, BucketVersioning.init)
        guard let versioning else { throw .malformedXML }
        try await engine.write(SetBucketVersioning(bucket: bucket, versioning: versioning), for: request.facts)
        return HTTPResponse(status: .ok, headers: [:]).auditing("versioning", versioning == .enabled ? "enabled" : "suspended")
    }
}

extension BucketVersioning {
    /// The document of PutBucketVersioning.
    fileprivate init(_ document: XMLElement) throws(S3Error) {
        switch document.value("MfaDelete") ?? document.value("MFADelete") {
        case nil, "Disabled": break
        case "Enabled": throw .notImplemented(header: "VersioningConfiguration/MfaDelete")
        default: throw .malformedXML
        }
        // MinIO's extension. To ignore it would keep versions that the client wants to do without.
        if document.child("ExcludedPrefixes") != nil || document.value("ExcludeFolders") == "true" {
            throw .notImplemented(operation: "PutBucketVersioning with excluded prefixes or folders")
        }
        switch document.value("Status") {
        case "Enabled": self = .enabled
        case "Suspended": self = .suspended
        case nil:
            throw S3Error(
                "IllegalVersioningConfigurationException", .badRequest, "The Versioning element must be specified")
        default: throw .malformedXML
        }
    }
}
