import Authorization
import Crypto
import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

extension S3Operations {
    /// How the request asks for its new object to be encrypted; nil: it leaves that to the bucket.
    func requestedEncryption(_ request: S3Request) throws(S3Error) -> EncryptionRequest? {
        typealias Names = EncryptionHeaders
        let headers = request.headers
        var wanted = try customerKey(request).map { EncryptionRequest(.customer, customerKey: $0) }
        if let name = headers.first(name: Names.algorithm) {
            guard case nil = wanted else {
                throw .invalidArgument(
                    "Server Side Encryption with Customer provided key is incompatible with the encryption method specified",
                    name: Names.algorithm, value: name)
            }
            guard let kind = try EncryptionKind(algorithm: name) else {
                throw .invalidArgument("The encryption method specified is not supported", name: Names.algorithm, value: name)
            }
            wanted = EncryptionRequest(kind)
        }
        let (keyID, context) = (headers.first(name: Names.keyID), headers.first(name: Names.context))
        guard wanted?.kind == .named || keyID == nil && context == nil else {
            throw .invalidArgument(
                "Server Side Encryption with AWS KMS managed key requires HTTP header x-amz-server-side-encryption : aws:kms",
                name: Names.algorithm, value: "")
        }
        if let keyID { wanted?.keyID = try Names.checked(keyID: keyID, name: Names.keyID) }
        if let context { wanted?.context = try Names.checked(context: context) }
        if let flag = headers.first(name: Names.bucketKey) { wanted?.usesBucketKey = ASCIICase.equal(flag, "true") }
        return wanted
    }

    /// The key of a request that adds a part. It may repeat the encryption headers of its upload, as OpenDAL does, but not change them.
    func partKey(_ request: S3Request) async throws(S3Error) -> SymmetricKey? {
        guard request.facts.mentionsProtection else { return nil }
        guard let name = request.headers.first(name: EncryptionHeaders.algorithm), let wanted = try requestedEncryption(request)
        else { return try readingKey(request) }
        let upload = try await objects.startedUpload(try request.facts.uploadReference(), request.facts)
        guard let actual = upload.protection?.encryption, actual.kind == wanted.kind,
            wanted.keyID.isEmpty || wanted.keyID == actual.keyID, wanted.context.isEmpty || wanted.context == actual.context
        else {
            throw .invalidArgument(
                "The encryption of a part must be that of its upload.", name: EncryptionHeaders.algorithm, value: name)
        }
        return nil
    }

    /// The key of a request that reads an object, and so cannot choose an encryption.
    func readingKey(_ request: borrowing S3Request) throws(S3Error) -> SymmetricKey? {
        guard request.facts.mentionsProtection else { return nil }
        for name in [EncryptionHeaders.algorithm, EncryptionHeaders.keyID] {
            guard let value = request.headers.first(name: name) else { continue }
            throw .invalidArgument("\(name) header is not supported for this operation.", name: name, value: value)
        }
        return try customerKey(request)
    }

    /// The SSE-C key in the three headers with that prefix.
    func customerKey(_ request: borrowing S3Request, prefix: String = EncryptionHeaders.customerPrefix) throws(S3Error)
        -> SymmetricKey?
    {
        let headers = request.headers
        guard headers.contains(where: { ASCIICase.hasPrefix($0.name, "x-amz-") && $0.name.utf8.count > prefix.utf8.count })
        else { return nil }
        let (algorithm, text, digest) = (
            headers.first(name: prefix + "algorithm"), headers.first(name: prefix + "key"),
            headers.first(name: prefix + "key-md5")
        )
        if algorithm == nil, text == nil, digest == nil { return nil }
        func invalid(_ message: String) -> S3Error { .invalidArgument(message, name: EncryptionHeaders.algorithm, value: "") }
        let requests = "Requests specifying Server Side Encryption with Customer provided keys must"
        guard request.facts.origin.isSecure || allowsCustomerKeysWithoutTLS else {
            throw invalid("\(requests) be made over a secure connection.")
        }
        guard let algorithm else { throw invalid("\(requests) provide a valid encryption algorithm.") }
        guard let text else { throw invalid("\(requests) provide an appropriate secret key.") }
        guard algorithm == "AES256" else {
            throw S3Error(
                "InvalidEncryptionAlgorithmError", .badRequest,
                "The Encryption request you specified is not valid. Supported value: AES256.")
        }
        guard let key = Base64.decode(text.utf8), key.count == 32 else {
            throw invalid("The secret key was invalid for the specified algorithm.")
        }
        guard let digest else { throw invalid("\(requests) provide the client calculated MD5 of the secret key.") }
        guard Base64.decode(digest.utf8) == Array(Insecure.MD5.hash(data: key)) else {
            throw invalid("The calculated MD5 hash of the key did not match the hash that was provided.")
        }
        return SymmetricKey(data: key)
    }
}

extension HTTPResponseHeaders {
    /// - Parameter withContext: only the responses that start an object have it.
    mutating func add(_ encryption: ObjectEncryption?, answering request: HTTPHeaders, withContext: Bool = false) {
        typealias Names = EncryptionHeaders
        guard let encryption else { return }
        guard let algorithm = encryption.kind.algorithmName else {
            add(name: Names.customerPrefix + "algorithm", value: "AES256")
            let name = Names.customerPrefix + "key-MD5"
            if let digest = request.first(name: name) { add(name: name, value: digest) }
            return
        }
        add(name: "x-amz-server-side-encryption", byteCountMax: algorithm.utf8.count) { $0.append(copying: algorithm) }
        if encryption.kind == .named { add(name: Names.keyID, value: encryption.keyID) }
        if encryption.usesBucketKey { add(name: Names.bucketKey, value: "true") }
        if withContext, !encryption.context.isEmpty { add(name: Names.context, value: Base64.encode(encryption.context)) }
    }
}

extension EncryptionKind {
    init?(algorithm: String) throws(S3Error) {
        if algorithm == "aws:kms:dsse" { throw .notImplemented(header: EncryptionHeaders.algorithm, value: algorithm) }
        guard let kind = Self.allCases.first(where: { $0.algorithmName == algorithm }) else { return nil }
        self = kind
    }
}
