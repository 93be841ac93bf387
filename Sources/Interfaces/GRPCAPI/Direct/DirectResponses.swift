package import Authorization
package import GRPCServer
package import MetadataState
package import NIOCore
import SharedOperations
import SwiftProtobuf
import TextFormats

// The frequent responses are written straight from the engine's results, without a message in between. The numbers are those of
// metadata.proto, and `DirectCodingTests` compares the results with the messages of Messages.swift.

extension GRPCEncodedMessage {
    /// A `PutObjectResponse`.
    package init(_ result: PutObjectResult, appliedIndex: UInt64) {
        self.init(fieldsByteCountMax: putByteCountMax) { $0.append(result, appliedIndex: appliedIndex) }
    }

    /// A `GetObjectResponse`.
    /// - Parameter bytes: the plaintext of a small body, or what describes an external one that has no parts.
    package init(_ info: ObjectInfo, _ bytes: ByteBuffer?, bucket: String, key: [UInt8]) {
        let names = bucket.utf8.count + key.count + info.owner.canonicalID.utf8.count
        self.init(fieldsByteCountMax: 192 + names + info.attributes.wireByteCountMax + (bytes?.readableBytes ?? 0)) { message in
            message.append(field: 1) { object in
                object.append(field: 1, text: bucket)
                object.append(field: 2, bytes: key.span)
                object.append(field: 3) { info.versionID.write(to: &$0) }
                object.append(field: 4) { info.etag.writeUnquoted(to: &$0) }
                object.append(field: 5, number: info.size)
                object.append(field: 6, number: info.lastModifiedMilliseconds)
                object.append(field: 7, text: info.owner.canonicalID)
                object.append(field: 8) { $0.append(info.attributes) }
                object.append(field: 9, number: info.isExternal ? 1 : 0)
                object.append(field: 10, number: info.revision)
                object.append(field: 11, number: info.lease)
            }
            if let bytes { message.append(field: info.isExternal ? 3 : 2, bytes: bytes.readableBytesUInt8Span) }
        }
    }

    private init(fieldsByteCountMax byteCountMax: Int, write: (inout OutputSpan<UInt8>) -> Void) {
        self.init(byteCountMax: byteCountMax) { $0.appendFields(byteCountMax: byteCountMax, write) }
    }
}

/// A `CommitResponse` in the making.
package struct EncodedCommitResponse {
    let appliedIndex: UInt64
    private var bytes = ByteBuffer()

    package init(resultCount: Int, appliedIndex: UInt64) {
        self.appliedIndex = appliedIndex
        bytes.reserveCapacity(resultCount * putByteCountMax + 32)
    }

    package mutating func append(_ put: PutObjectResult) {
        bytes.appendFields(byteCountMax: putByteCountMax + 16) { [appliedIndex] response in
            response.append(field: 1) { result in
                result.append(field: 1) { $0.append(put, appliedIndex: appliedIndex) }
                result.append(field: 4, number: put.revision)
            }
        }
    }

    package mutating func append(_ result: RPCCommitResponse.Result) throws(S3Error) {
        guard let encoded: [UInt8] = try? result.serializedBytes() else {
            throw .internalError(because: "the result of an operation cannot be encoded")
        }
        bytes.appendFields(byteCountMax: encoded.count + 6) { $0.append(field: 1, bytes: encoded.span) }
    }

    package var message: GRPCEncodedMessage {
        GRPCEncodedMessage(byteCountMax: bytes.readableBytes + 11) { message in
            message.writeImmutableBuffer(bytes)
            message.appendFields(byteCountMax: 11) { $0.append(field: 2, number: appliedIndex) }
        }
    }
}

/// Two texts and three numbers, each with its head.
private var putByteCountMax: Int { 2 + ObjectVersionID.textByteCountMax + 2 + EntityTag.unquotedByteCountMax + 3 * 11 }

extension StoredAttributes {
    /// The head of a field has at most four bytes here.
    fileprivate var wireByteCountMax: Int {
        func count(_ text: String?) -> Int { text.map { $0.utf8.count + 4 } ?? 0 }
        var byteCount = count(contentType) + count(cacheControl) + count(contentDisposition)
        byteCount += count(contentEncoding) + count(contentLanguage) + count(expires)
        for field in userMetadata { byteCount += 4 + count(field.name) + count(field.value) }
        for tag in tags { byteCount += 4 + count(tag.key) + count(tag.value) }
        return byteCount
    }
}

extension OutputSpan<UInt8> {
    fileprivate mutating func append(_ result: PutObjectResult, appliedIndex: UInt64) {
        append(field: 1) { result.versionID.write(to: &$0) }
        append(field: 2) { result.etag.writeUnquoted(to: &$0) }
        append(field: 3, number: result.lastModifiedMilliseconds)
        append(field: 4, number: appliedIndex)
        append(field: 5, number: result.revision)
    }

    fileprivate mutating func append(_ attributes: StoredAttributes) {
        append(field: 1, text: attributes.contentType)
        append(field: 2, text: attributes.cacheControl)
        append(field: 3, text: attributes.contentDisposition)
        append(field: 4, text: attributes.contentEncoding)
        append(field: 5, text: attributes.contentLanguage)
        append(field: 6, text: attributes.expires)
        for field in attributes.userMetadata {
            append(field: 7) { entry in
                entry.append(field: 1, bytes: field.name.utf8.span)
                entry.append(field: 2, bytes: field.value.utf8.span)
            }
        }
        for tag in attributes.tags {
            append(field: 8) { entry in
                entry.append(field: 1, text: tag.key)
                entry.append(field: 2, text: tag.value)
            }
        }
    }
}
