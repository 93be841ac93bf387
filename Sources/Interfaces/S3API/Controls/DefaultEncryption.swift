import Authorization
import HTTP1Server
import MetadataState
import NIOHTTP1
import TextFormats

extension S3Operations {
    func getBucketEncryption(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bytes = try await stored(.encryption, request)
        guard let settings = try request.answering({ () throws(EngineError) in try BucketEncryption(document: bytes) }) else {
            throw .missing(
                "ServerSideEncryptionConfigurationNotFoundError", "The server side encryption configuration was not found",
                request)
        }
        return try await reply(to: request, root: "ServerSideEncryptionConfiguration", byteCountEstimate: 1024) { document in
            document.open("Rule")
            if let chosen = settings.byDefault {
                document.open("ApplyServerSideEncryptionByDefault")
                document.element("SSEAlgorithm", chosen.kind.algorithmName ?? "")
                if !chosen.keyID.isEmpty { document.element("KMSMasterKeyID", chosen.keyID) }
                document.close("ApplyServerSideEncryptionByDefault")
            }
            document.element("BucketKeyEnabled", settings.usesBucketKey)
            if settings.blocks != .unset {
                document.open("BlockedEncryptionTypes")
                document.element("EncryptionType", settings.blocks == .customerKeys ? "SSE-C" : "NONE")
                document.close("BlockedEncryptionTypes")
            }
            document.close("Rule")
        }
    }

    /// As on AWS, the key is not looked up until an object needs it.
    func putBucketEncryption(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let settings = try await document(
            of: request, root: "ServerSideEncryptionConfiguration", byteCountMax: 64 << 10, BucketEncryption.init(_:))
        guard let settings else { throw .malformedXML }
        return try await store(.encryption, settings.encode(), request, status: .ok)
    }

    func deleteBucketEncryption(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await store(.encryption, [], request, status: .noContent)
    }
}

extension BucketEncryption {
    fileprivate init(_ document: XMLElement) throws(S3Error) {
        try document.expect("Rule")
        guard let rule = document.child("Rule"), !rule.children.isEmpty else { throw .malformedXML("a Rule is needed") }
        try rule.expect("ApplyServerSideEncryptionByDefault", "BucketKeyEnabled", "BlockedEncryptionTypes")
        self.init(byDefault: nil, usesBucketKey: try rule.flag("BucketKeyEnabled") ?? false)
        if let blocked = rule.child("BlockedEncryptionTypes") {
            try blocked.expect("EncryptionType")
            blocks = try blocked.parsed("EncryptionType") { ["NONE": Blocking.nothing, "SSE-C": .customerKeys][$0] } ?? .unset
        }
        guard let element = rule.child("ApplyServerSideEncryptionByDefault") else { return }
        try element.expect("SSEAlgorithm", "KMSMasterKeyID")
        guard let kind = try EncryptionKind(algorithm: element.value("SSEAlgorithm") ?? "") else {
            throw .malformedXML("SSEAlgorithm must be AES256 or aws:kms")
        }
        let keyID = try EncryptionHeaders.checked(keyID: element.value("KMSMasterKeyID") ?? "", name: "KMSMasterKeyID")
        guard keyID.isEmpty || kind == .named else {
            throw .invalidArgument(
                "a KMSMasterKeyID is not applicable if the default sse algorithm is not aws:kms", name: element.name, value: "")
        }
        byDefault = Default(kind: kind, keyID: keyID)
    }
}
