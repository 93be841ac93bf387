package import Authorization
import Engines
package import HTTP1Server
import MetadataState
import NIOCore

extension S3Operations {
    /// ListObjectVersions: every version and delete marker, by key, then newest first.
    package func listObjectVersions(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bucket = try request.bucketReference()
        let parameters = try ListingParameters(request.query)
        let keyMarker = try ListingParameters.text("key-marker", request.query)
        let versionMarker = try Self.versionMarker(request.query, hasKeyMarker: !keyMarker.isEmpty)
        var wanted = ListObjectVersions(
            bucket: bucket, prefix: parameters.prefix, delimiter: parameters.delimiter, keyMarker: keyMarker,
            versionMarker: versionMarker, maxKeys: parameters.maxKeys, read: request.read)
        if try request.listsMetadata() {
            (wanted.wantsInfos, wanted.maxKeys) = (true, min(parameters.maxKeys, request.describedKeyCountMax))
        }
        let page = try await request.answering { () async throws(EngineError) in try await engine.listObjectVersions(wanted) }
        let metadata: [ByteBuffer] =
            page.infos.isEmpty
            ? [] : try await metadataElements(of: page.infos, keys: page.versions.map(\.object.key), listedBy: request.facts)
        let encodesURL = parameters.encodesURL
        let keyByteCount =
            page.versions.reduce(0) { $0 + $1.object.key.bytes.count } + page.commonPrefixes.reduce(0) { $0 + $1.count + 60 }
        let plainByteCount = 1024 + keyByteCount + 560 * page.versions.count
        let byteCount = metadata.reduce(plainByteCount) { $0 + $1.readableBytes }
        return try await reply(to: request, root: "ListVersionsResult", byteCountEstimate: byteCount) { document in
            document.element("Name", request.bucket)
            document.element("Prefix", key: parameters.prefix, encodesURL: encodesURL)
            document.element("KeyMarker", key: keyMarker, encodesURL: encodesURL)
            document.element("VersionIdMarker", versionMarker?.text ?? "")
            if let next = page.next {
                document.element("NextKeyMarker", key: next.key, encodesURL: encodesURL)
                if let versionID = next.versionID { document.element("NextVersionIdMarker", versionID.text) }
            }
            document.limits(parameters, isTruncated: page.next != nil)
            for (place, version) in page.versions.enumerated() {
                document.version(version, metadata: metadata.isEmpty ? nil : metadata[place], encodesURL: encodesURL)
            }
            document.commonPrefixes(page.commonPrefixes, encodesURL: encodesURL)
        }
    }

    private static func versionMarker(_ query: S3Query, hasKeyMarker: Bool) throws(S3Error) -> ObjectVersionID? {
        // Clients send an empty marker on the first page, and after a page that ended with a common prefix.
        guard let text = query.string("version-id-marker"), !text.isEmpty else { return nil }
        guard hasKeyMarker else {
            throw .invalidArgument(
                "A version-id marker cannot be specified without a key marker.", name: "version-id-marker", value: text)
        }
        guard let marker = ObjectVersionID(text: text) else {
            throw .invalidArgument("Invalid version id specified", name: "version-id-marker", value: text)
        }
        return marker
    }
}

extension XMLWriter {
    fileprivate mutating func version(_ version: VersionEntry, metadata: ByteBuffer?, encodesURL: Bool) {
        let object = version.object
        raw(version.isDeleteMarker ? "<DeleteMarker><Key>" : "<Version><Key>")
        self.key(object.key.bytes.span, encodesURL: encodesURL)
        raw("</Key><VersionId>")
        text(version.versionID.text)
        raw(version.isLatest ? "</VersionId><IsLatest>true</IsLatest>" : "</VersionId><IsLatest>false</IsLatest>")
        raw("<LastModified>")
        date(milliseconds: object.lastModifiedMilliseconds)
        raw("</LastModified>")
        if !version.isDeleteMarker { bodyFields(of: object) }
        owner(object.owner)
        if let metadata { append(metadata) }
        raw(version.isDeleteMarker ? "</DeleteMarker>" : "</Version>")
    }
}
