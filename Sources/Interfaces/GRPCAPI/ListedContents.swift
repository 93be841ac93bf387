import AccessPolicy
import Authorization
import Encryption
import Engines
import MetadataState
import NIOCore
import SharedOperations

// The bodies that listings and watches include.
extension MetadataService {
    /// A message of a stream ends once it has this size. That leaves room for 1,000 keys and the largest list of external parts
    /// within the 4 MiB that most clients accept.
    static var fullMessageByteCount: Int { 256 << 10 }
    /// What making such a message may take: the largest list of external parts as it was read, in the message and encoded.
    static var contentsByteCount: Int { 3 * ExternalParts.byteCountMax }

    /// Nil if the body is too large, or if the caller could not read it with GetObject.
    /// - Parameter listing: the request that admitted the caller to the bucket.
    func content(of object: SmallObject, key: [UInt8], listedBy listing: ClientRequest) async throws(S3Error) -> RPCContent? {
        guard object.bytes != nil, try await mayRead(object.info, key: key, listedBy: listing) else { return nil }
        return try await content(of: object)
    }

    /// Whether the caller of a listing or a watch could read this version with GetObject.
    func mayRead(_ info: ObjectInfo, key: [UInt8], listedBy listing: ClientRequest) async throws(S3Error) -> Bool {
        var request = listing
        (request.operation, request.key, request.options) = (.getObject, key, [:])
        request.versionText = info.isLatest ? nil : info.versionID.text
        let decide = { @Sendable [access, request] () throws(S3Error) -> Bool in
            try access.allows(info.isLatest ? .getObject : .getObjectVersion, on: info, by: request)
        }
        return request.isCostlyToDecide ? try await access.deciding(for: request, decide) : try decide()
    }

    /// The body for a caller who may read it.
    func content(of object: SmallObject) async throws(S3Error) -> RPCContent? {
        guard var bytes = object.bytes else { return nil }
        let info = object.info
        let cipher: ObjectCipher?
        do throws(S3Error) { cipher = try await objects.cipher(for: info.protection?.encryption, customerKey: nil) } catch {
            // An object whose key is the customer's, or is gone, must not end the stream at every attempt.
            guard error.code == "ServiceUnavailable" else { return nil }
            throw error
        }
        do throws(EngineError) { bytes = try cipher?.open(bytes, of: info) ?? bytes } catch { throw S3Error(error) }
        return try RPCContent(info, bytes)
    }
}

extension SmallObject {
    /// Roughly its size in a message, where each external part also has a size and an ETag.
    var contentByteCount: Int { (bytes?.readableBytes ?? 0) + 64 * info.parts.count }
}
