import Authorization
import FoundationEssentials
package import MetadataState
import NIOCore
import SharedOperations
import SwiftProtobuf
import TextFormats

// The messages of the protocol beside the types of the engine.

extension S3Error {
    /// - Parameter remark: about a field of the message.
    static func invalid(_ remark: String) -> S3Error {
        S3Error("InvalidArgument", .badRequest, remark)
    }
}

/// Proto3 cannot tell an absent level from the strong one, so the node's defaults apply only to calls that ask for them.
extension MetadataService {
    func readOptions(_ message: RPCReadOptions) throws(S3Error) -> ReadOptions {
        let consistency: ReadLevel
        switch message.consistency {
        case .linearizable: consistency = .linearizable
        case .eventual: consistency = .eventual
        case .boundedStaleness:
            guard message.maxStalenessMs > 0 else { throw .invalid("max_staleness_ms must be greater than 0") }
            consistency = .boundedStaleness(maxStalenessMilliseconds: UInt64(message.maxStalenessMs))
        case .configured: consistency = access.levels.read
        case .UNRECOGNIZED: throw .invalid("unknown consistency level")
        }
        return ReadOptions(consistency, minimumIndex: message.minIndex)
    }

    func writeLevel(_ message: RPCWriteConsistency) throws(S3Error) -> WriteConsistency {
        switch message {
        case .strong: return .strong
        case .eventual: return .eventual
        case .configured: return access.levels.write
        case .UNRECOGNIZED: throw .invalid("unknown consistency level")
        }
    }
}

extension RPCConditions {
    func checkedTags() throws(S3Error) -> [String] {
        guard ifMatch.count <= 16, ifMatch.allSatisfy({ $0.utf8.count <= 72 }) else {
            throw .invalid("if_match can have at most 16 ETags")
        }
        return ifMatch
    }
}

extension StoredAttributes {
    /// The attributes before S3's limits are checked.
    /// - Throws: `InvalidArgument` for what S3 could not send back as a header.
    init(unchecked message: RPCAttributes) throws(S3Error) {
        // More than S3 allows, whose errors say more: this only keeps the work small.
        let texts = message.userMetadata.map { ($0.key, $0.value) } + message.tags.map { ($0.key, $0.value) }
        guard texts.count <= 256, texts.reduce(0, { $0 + $1.0.utf8.count + $1.1.utf8.count }) <= 32 << 10 else {
            throw .invalid("user_metadata and tags are limited to 256 entries and 32 KiB in total")
        }
        func value(_ text: String, named name: String = "") throws(S3Error) -> String? {
            guard let value = HeaderText.value(Array(text.utf8)),
                name.isEmpty || HeaderText.isLowercaseToken(Array(name.utf8)[...])
            else { throw .invalid("An attribute is not valid as an HTTP header.") }
            return value.isEmpty ? nil : value
        }
        // Names that differ only in case are one name, with commas between its values.
        var fields: [MetadataField] = []
        for (name, text) in message.userMetadata.sorted(by: { $0.key < $1.key }) {
            let name = name.lowercased()
            if let place = fields.firstIndex(where: { $0.name == name }) {
                fields[place].value += "," + text
            } else {
                fields.append(MetadataField(name: name, value: text))
            }
        }
        for place in fields.indices { fields[place].value = try value(fields[place].value, named: fields[place].name) ?? "" }
        self.init(
            contentType: try value(message.contentType), cacheControl: try value(message.cacheControl),
            contentDisposition: try value(message.contentDisposition), contentEncoding: try value(message.contentEncoding),
            contentLanguage: try value(message.contentLanguage), expires: try value(message.expires),
            userMetadata: fields.filter { !$0.name.isEmpty }, tags: message.tags.map(ResourceTag.init))
    }

    /// - Throws: also `MetadataTooLarge` and `InvalidTag`.
    init(_ message: RPCAttributes) throws(S3Error) {
        try self.init(unchecked: message)
        try userMetadata.checkSize()
        if !tags.isEmpty { _ = try TagSet(ofNewObject: tags, text: tags.headerText) }
    }
}

extension ResourceTag {
    init(_ message: RPCTag) { self.init(key: message.key, value: message.value) }
}

extension RPCTag {
    init(_ tag: ResourceTag) {
        self = .with {
            $0.key = tag.key
            $0.value = tag.value
        }
    }
}

extension RPCBucket {
    init(_ bucket: BucketInfo) {
        self = .with {
            $0.name = bucket.name
            $0.createdMs = bucket.createdMilliseconds
            $0.owner = bucket.owner.canonicalID
            $0.versioning =
                switch bucket.versioning {
                case .unversioned: .unversioned
                case .enabled: .enabled
                case .suspended: .suspended
                }
        }
    }
}

extension RPCAttributes {
    init(_ attributes: StoredAttributes) {
        self = .with {
            $0.contentType = attributes.contentType ?? ""
            $0.cacheControl = attributes.cacheControl ?? ""
            $0.contentDisposition = attributes.contentDisposition ?? ""
            $0.contentEncoding = attributes.contentEncoding ?? ""
            $0.contentLanguage = attributes.contentLanguage ?? ""
            $0.expires = attributes.expires ?? ""
            for field in attributes.userMetadata { $0.userMetadata[field.name] = field.value }
            $0.tags = attributes.tags.map(RPCTag.init)
        }
    }
}

extension RPCObject {
    init(_ info: ObjectInfo, _ request: ClientRequest) {
        self = .with {
            $0.bucket = request.bucket
            $0.key = String(decoding: request.key, as: UTF8.self)
            $0.versionID = info.versionID.text
            $0.etag = info.etag.unquoted
            $0.size = info.size
            $0.modifiedMs = info.lastModifiedMilliseconds
            $0.owner = info.owner.canonicalID
            $0.attributes = RPCAttributes(info.attributes)
            $0.isExternal = info.isExternal
            $0.revision = info.revision
            $0.lease = info.lease
        }
    }
}

extension RPCContent {
    /// - Parameter plaintext: the body, or what describes an external one. A body above 128 KiB is left out.
    init(_ info: ObjectInfo, _ plaintext: ByteBuffer) throws(S3Error) {
        self.init()
        if !info.isExternal {
            if plaintext.readableBytes <= VersionBody.inlineByteCountMax { data = Data(plaintext) }
        } else if info.parts.isEmpty {
            external = Data(plaintext)
        } else {
            let descriptions: [[UInt8]]
            do throws(EngineError) { descriptions = try info.partDescriptions(in: plaintext) } catch { throw S3Error(error) }
            externalParts = zip(info.parts, descriptions).map { part, description in
                .with { ($0.description_p, $0.size, $0.etag) = (Data(description), part.size, part.etag.unquoted) }
            }
        }
    }
}

extension RPCRenameObjectResponse {
    init(_ result: PutObjectResult, appliedIndex: UInt64) {
        self = .with {
            $0.versionID = result.versionID.text
            $0.etag = result.etag.unquoted
            $0.modifiedMs = result.lastModifiedMilliseconds
            $0.revision = result.revision
            $0.appliedIndex = appliedIndex
        }
    }
}

extension RPCPutObjectResponse {
    package init(_ result: PutObjectResult, appliedIndex: UInt64) {
        self = .with {
            $0.versionID = result.versionID.text
            $0.etag = result.etag.unquoted
            $0.modifiedMs = result.lastModifiedMilliseconds
            $0.revision = result.revision
            $0.appliedIndex = appliedIndex
        }
    }
}

extension RPCDeleteObjectResponse {
    init(_ result: DeleteObjectResult, appliedIndex: UInt64) {
        self = .with {
            $0.versionID = result.versionID?.text ?? ""
            $0.isDeleteMarker = result.isDeleteMarker
            $0.revision = result.revision
            $0.appliedIndex = appliedIndex
        }
    }
}

extension RPCPosition {
    init(history: UInt64, _ position: CommitPosition) {
        self = .with {
            $0.history = history
            $0.index = position.index
            $0.offset = position.offset
        }
    }
}

extension Data {
    init(_ buffer: ByteBuffer) { self.init(buffer.readableBytesView) }
}
