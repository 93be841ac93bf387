package import Authorization
package import NIOHTTP1
import TextFormats

/// Decides which operation a request asks for, from method, path, query and headers.
package enum S3Router {
    /// - Throws: `MethodNotAllowed` (405, with `Allow`) for a method that the resource does not have, `InvalidArgument` for a
    ///   part without its upload or an unknown `list-type`.
    package static func route(method: HTTPMethod, target: S3Target, headers: HTTPHeaders) throws(S3Error) -> RoutedOperation {
        let level = level(of: target)
        if target.isResourceTags {
            if unknownSubresource(method: method, target: target) != nil { return .unknownSubresource }
            return RoutedOperation(try S3Control.taggingOperation(method: method, bucket: target.bucket))
        }
        var selected: RoutedOperation?
        var hasUnknown = false
        for item in target.query.items {
            guard let rows = rows[item.name] else {
                hasUnknown = hasUnknown || item.mayBeSubresource(method, level)
                continue
            }
            guard case nil = selected else { continue }
            selected = try route(
                subresource: item.name, by: rows, method: method, level: level, target: target, headers: headers)
        }
        // S3 gains operations. A client that knows a newer one must not get another's answer, or overwrite or delete by it.
        if hasUnknown, selected?.operation != .notImplemented { return .unknownSubresource }
        if let selected { return selected }
        // No row of the table, because other requests ignore a parameter of this name.
        if level != .object, method == .GET, target.query.contains("events") {
            return RoutedOperation(.listenBucketNotification)
        }
        if level == .bucket, method == .POST, headers.contains(name: "x-amz-request-route") {
            return .notImplemented("WriteGetObjectResponse")
        }
        switch level {
        case .service: return try service(method: method, query: target.query)
        case .bucket: return RoutedOperation(try bucket(method: method, target: target, headers: headers))
        case .object: return RoutedOperation(try object(method: method, target: target, headers: headers))
        }
    }

    /// The first parameter for which a request is `RoutedOperation.unknownSubresource`.
    static func unknownSubresource(method: HTTPMethod, target: S3Target) -> String? {
        target.query.items.first { item in
            guard rows[item.name] == nil, !(target.isResourceTags && item.name == "tagKeys") else { return false }
            return item.mayBeSubresource(method, level(of: target))
        }?.name
    }

    package static func level(of target: S3Target) -> S3ResourceLevel {
        if target.bucket.isEmpty { return .service }
        return target.key.isEmpty ? .bucket : .object
    }

    private static func route(
        subresource: String, by rows: [S3Route], method: HTTPMethod, level: S3ResourceLevel, target: S3Target,
        headers: HTTPHeaders
    ) throws(S3Error) -> RoutedOperation {
        for row in rows where row.level == level && row.method == method {
            if let companion = row.companion, !target.query.contains(companion) { continue }
            if row.routed.operation == .uploadPart, headers.contains(name: "x-amz-copy-source") {
                return RoutedOperation(.uploadPartCopy)
            }
            return row.routed
        }
        if subresource == "uploadId", method == .PUT, level == .object { throw .partWithoutNumber }
        // A sub-resource on the wrong resource or with the wrong method must never fall back to the plain operation:
        // `DELETE /bucket/key?lifecycle` would delete the object.
        throw .methodNotAllowed(method, level, allow: rows.filter { $0.level == level }.map(\.method))
    }

    private static func service(method: HTTPMethod, query: S3Query) throws(S3Error) -> RoutedOperation {
        guard method == .GET else { throw .methodNotAllowed(method, .service, allow: [.GET]) }
        let isOfDirectories = query.contains("max-directory-buckets") || query.string("x-id") == "ListDirectoryBuckets"
        return isOfDirectories ? .notImplemented("ListDirectoryBuckets") : RoutedOperation(.listBuckets)
    }

    private static func bucket(
        method: HTTPMethod, target: S3Target, headers: HTTPHeaders
    ) throws(S3Error) -> S3Operation {
        switch method {
        case .GET:
            guard let listType = target.query.string("list-type") else { return .listObjects }
            guard listType == "2" else {
                throw .invalidArgument("Invalid List Type specified in Request", name: "list-type", value: listType)
            }
            return .listObjectsV2
        case .HEAD: return .headBucket
        case .PUT: return .createBucket
        case .DELETE: return .deleteBucket
        case .POST:
            if let type = headers.first(name: "content-type"), type.lowercased().hasPrefix("multipart/form-data") {
                return .postObject
            }
            throw .methodNotAllowed(method, .bucket, allow: [.GET, .HEAD, .PUT, .DELETE])
        default: throw .methodNotAllowed(method, .bucket, allow: [.GET, .HEAD, .PUT, .DELETE, .POST])
        }
    }

    private static func object(
        method: HTTPMethod, target: S3Target, headers: HTTPHeaders
    ) throws(S3Error) -> S3Operation {
        switch method {
        case .GET: return .getObject
        case .HEAD: return .headObject
        case .DELETE: return .deleteObject
        case .PUT:
            // A part that lost its upload id must not become an object.
            if target.query.contains("partNumber") { throw .partWithoutUpload }
            return headers.contains(name: "x-amz-copy-source") ? .copyObject : .putObject
        default: throw .methodNotAllowed(method, .object, allow: [.GET, .HEAD, .PUT, .DELETE])
        }
    }

    private static let rows: [String: [S3Route]] = Dictionary(grouping: S3Route.all, by: \.subresource)
}
