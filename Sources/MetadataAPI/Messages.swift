import FoundationEssentials
import Metadata
import NIOCore
import NIOHTTP1
import S3API
import SwiftProtobuf

// The messages of the protocol beside the types of the engine.

extension S3Error {
    /// - Parameter remark: about a field of the message.
    static func invalid(_ remark: String) -> S3Error {
        S3Error("InvalidArgument", .badRequest, remark)
    }
}

extension ReadOptions {
    init(_ message: RPCReadOptions) throws(S3Error) {
        let consistency: ReadConsistency
        switch message.consistency {
        case .linearizable: consistency = .linearizable
        case .eventual: consistency = .eventual
        case .boundedStaleness:
            guard message.maxStalenessMs > 0 else { throw .invalid("max_staleness_ms must be greater than 0") }
            consistency = .boundedStaleness(maxStalenessMilliseconds: UInt64(message.maxStalenessMs))
        case .UNRECOGNIZED: throw .invalid("the consistency is unknown")
        }
        self.init(consistency, minimumIndex: message.minIndex)
    }
}

extension WriteConsistency {
    init(_ message: RPCWriteConsistency) throws(S3Error) {
        switch message {
        case .strong: self = .strong
        case .eventual: self = .eventual
        case .UNRECOGNIZED: throw .invalid("the consistency is unknown")
        }
    }
}

extension HTTPHeaders {
    /// What has to be so for a write, as S3 says it.
    /// - Parameter prefix: of the name of `If-Match`.
    mutating func add(_ conditions: RPCConditions, prefix: String = "") throws(S3Error) {
        guard conditions.ifMatch.count <= 16, conditions.ifMatch.allSatisfy({ $0.utf8.count <= 64 }) else {
            throw .invalid("if_match has at most 16 ETags")
        }
        if conditions.ifAbsent { add(name: "if-none-match", value: "*") }
        for tag in conditions.ifMatch { add(name: prefix + "if-match", value: tag) }
    }

    /// - Throws: `InvalidArgument` for what S3 could not send back as a header.
    init(_ object: RPCObjectToPut) throws(S3Error) {
        self.init()
        if object.hasAttributes {
            let attributes = object.attributes
            // More than S3 allows, whose errors say more: this only keeps the work small.
            let texts = attributes.userMetadata.map { ($0.key, $0.value) } + attributes.tags.map { ($0.key, $0.value) }
            guard texts.count <= 256, texts.reduce(0, { $0 + $1.0.utf8.count + $1.1.utf8.count }) <= 32 << 10 else {
                throw .invalid("user_metadata and tags have at most 256 entries and 32 KiB together")
            }
            var fields = FormFields()
            for (name, value) in [
                ("content-type", attributes.contentType), ("cache-control", attributes.cacheControl),
                ("content-disposition", attributes.contentDisposition), ("content-encoding", attributes.contentEncoding),
                ("content-language", attributes.contentLanguage), ("expires", attributes.expires),
                ("x-amz-tagging", attributes.tags.map(ResourceTag.init).headerText),
            ] where !value.isEmpty { fields.add(name, value) }
            for (name, value) in attributes.userMetadata.sorted(by: { $0.key < $1.key }) {
                fields.add("x-amz-meta-" + name, value)
            }
            self = try fields.headers()
        }
        try add(object.conditions)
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
    init(_ attributes: ObjectAttributes) {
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
    init(_ info: ObjectInfo, _ request: S3Request) {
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
        }
    }
}

extension RPCPutObjectResponse {
    init(_ result: PutObjectResult, appliedIndex: UInt64) {
        self = .with {
            $0.versionID = result.versionID.text
            $0.etag = result.etag.unquoted
            $0.modifiedMs = result.lastModifiedMilliseconds
            $0.appliedIndex = appliedIndex
        }
    }
}

extension RPCDeleteObjectResponse {
    init(_ result: DeleteObjectResult, appliedIndex: UInt64) {
        self = .with {
            $0.versionID = result.versionID?.text ?? ""
            $0.isDeleteMarker = result.isDeleteMarker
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
