package import Authorization
import Engines
package import HTTP1Server
import MetadataState
import NIOCore
import SharedOperations
import TextFormats

extension S3Operations {
    /// ListObjects, the first version of the listing: paged by the last key seen.
    package func listObjects(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bucket = try request.bucketReference()
        let parameters = try ListingParameters(request.query)
        let marker = try ListingParameters.text("marker", request.query)
        let page = try await request.answering { () async throws(EngineError) in
            try await engine.listObjects(
                ListObjects(
                    bucket: bucket, prefix: parameters.prefix, delimiter: parameters.delimiter, startAfter: marker,
                    maxKeys: parameters.maxKeys, moment: request.facts.moment, read: request.read))
        }
        try page.requireKnown(request.facts)
        let encodesURL = parameters.encodesURL
        return try await reply(to: request, root: "ListBucketResult", byteCountEstimate: page.byteCountEstimate) { document in
            document.element("Name", request.bucket)
            document.element("Prefix", key: parameters.prefix, encodesURL: encodesURL)
            document.element("Marker", key: marker, encodesURL: encodesURL)
            // AWS names the next marker only where the last key of the page might not be it: with a delimiter.
            if let next = page.nextStartAfter, !parameters.delimiter.isEmpty {
                document.element("NextMarker", key: next, encodesURL: encodesURL)
            }
            document.limits(parameters, isTruncated: page.nextStartAfter != nil)
            document.contents(page.objects, encodesURL: encodesURL, showsOwner: true)
            document.commonPrefixes(page.commonPrefixes, encodesURL: encodesURL)
        }
    }

    /// ListObjectsV2: paged by an opaque token.
    package func listObjectsV2(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bucket = try request.bucketReference()
        let parameters = try ListingParameters(request.query)
        let startAfter = try ListingParameters.text("start-after", request.query)
        let token = request.query.string("continuation-token")
        var position = startAfter
        // An empty token asks for the first page, as on AWS.
        if let token, !token.isEmpty { position = try ContinuationToken.decode(token, of: request.facts.moment) }
        var wanted = ListObjects(
            bucket: bucket, prefix: parameters.prefix, delimiter: parameters.delimiter, startAfter: position,
            maxKeys: parameters.maxKeys, moment: request.facts.moment, read: request.read)
        if try request.listsMetadata() {
            (wanted.detail, wanted.maxKeys) = (.infos, min(parameters.maxKeys, request.describedKeyCountMax))
        }
        let page = try await request.answering { () async throws(EngineError) in try await engine.listObjects(wanted) }
        try page.requireKnown(request.facts)
        let metadata: [ByteBuffer] =
            page.infos.isEmpty
            ? [] : try await metadataElements(of: page.infos, keys: page.objects.map(\.key), listedBy: request.facts)
        let byteCount = metadata.reduce(page.byteCountEstimate) { $0 + $1.readableBytes }
        let encodesURL = parameters.encodesURL
        let showsOwner = request.query.string("fetch-owner")?.lowercased() == "true"
        return try await reply(to: request, root: "ListBucketResult", byteCountEstimate: byteCount) { document in
            document.element("Name", request.bucket)
            document.element("Prefix", key: parameters.prefix, encodesURL: encodesURL)
            if let token { document.element("ContinuationToken", token) }
            if !startAfter.isEmpty { document.element("StartAfter", key: startAfter, encodesURL: encodesURL) }
            if let next = page.nextStartAfter {
                document.element("NextContinuationToken", ContinuationToken.encode(next, of: request.facts.moment))
            }
            document.element("KeyCount", page.objects.count + page.commonPrefixes.count)
            document.limits(parameters, isTruncated: page.nextStartAfter != nil)
            if metadata.isEmpty {
                document.contents(page.objects, encodesURL: encodesURL, showsOwner: showsOwner)
            } else {
                document.contents(page.objects, metadata: metadata, encodesURL: encodesURL, showsOwner: showsOwner)
            }
            document.commonPrefixes(page.commonPrefixes, encodesURL: encodesURL)
        }
    }
}

extension ListObjectsPage {
    /// Bytes that the document will take, roughly, so that it is written without being moved.
    fileprivate var byteCountEstimate: Int {
        let keyByteCount =
            objects.keyByteCount + commonPrefixes.reduce(0) { $0 + $1.count }
        return 1024 + keyByteCount + 420 * objects.count + 60 * commonPrefixes.count
    }
}

extension XMLWriter {
    /// What all listings of keys echo.
    mutating func limits(_ parameters: ListingParameters, isTruncated: Bool) {
        element("MaxKeys", parameters.maxKeys)
        if !parameters.delimiter.isEmpty {
            element("Delimiter", key: parameters.delimiter, encodesURL: parameters.encodesURL)
        }
        if parameters.encodesURL { raw("<EncodingType>url</EncodingType>") }
        element("IsTruncated", isTruncated)
    }

    /// The keys of ListObjects. Each write to the buffer costs as much as fifty bytes of it, so that keys without escapes share one.
    fileprivate mutating func contents(_ objects: ListedObjects, encodesURL: Bool, showsOwner: Bool) {
        objects.forEachRun { run, texts in
            var end = XMLWriter()
            if showsOwner { end.owner(texts.owner) }
            end.storageClass(texts.storageClass)
            end.raw("</Contents>")
            var rest = run
            while let first = rest.first {
                raw("<Contents><Key>")
                key(objects.key(at: first), encodesURL: encodesURL)
                let count = contents(
                    objects, behindFirstKeyOf: rest.prefix(Self.pieceKeyCountMax), end: end.buffer.readableBytesUInt8Span)
                rest = rest.dropFirst(count)
            }
        }
    }

    @inline(never)
    fileprivate mutating func contents(_ objects: ListedObjects, metadata: [ByteBuffer], encodesURL: Bool, showsOwner: Bool) {
        for (object, elements) in zip(objects, metadata) {
            open("Contents")
            element("Key", key: object.key.bytes, encodesURL: encodesURL)
            element("LastModified", milliseconds: object.lastModifiedMilliseconds)
            bodyFields(of: object)
            if showsOwner { owner(object.owner) }
            append(elements)
            close("Contents")
        }
    }

    /// The elements that a delete marker lacks.
    mutating func bodyFields(of object: ListedObject) {
        raw("<ETag>")
        etag(object.etag)
        raw("</ETag>")
        checksum(object.checksumAlgorithm, object.checksumKind)
        element("Size", object.size)
        storageClass(object.storageClass)
    }

    /// Room is made for all keys of a piece, even if the second needs an escape.
    private static var pieceKeyCountMax: Int { 32 }
    /// From `<Contents>` to `</Size>` without the key: 88 of markup, date 24, ETag 70, checksum 128, size 20.
    private static var fieldsByteCountMax: Int { 330 }

    /// - Returns: how many objects are written whole: up to the next key that needs an escape.
    private mutating func contents(_ objects: ListedObjects, behindFirstKeyOf indices: Range<Int>, end: Span<UInt8>) -> Int {
        var count = 0
        piece(byteCountMax: indices.count * (Self.fieldsByteCountMax + end.count) + objects.keyByteCount(of: indices)) { text in
            for index in indices {
                if count > 0 {
                    let key = objects.key(at: index)
                    guard URLEscape.isPlain(key) else { return }
                    text.append("<Contents><Key>")
                    text.append(copying: key)
                }
                let object = objects.fields(at: index)
                text.append("</Key><LastModified>")
                ISODate.write(milliseconds: object.lastModifiedMilliseconds, to: &text)
                text.append("</LastModified><ETag>&quot;")
                object.etag.writeUnquoted(to: &text)
                text.append("&quot;</ETag>")
                text.append(object.checksumAlgorithm, object.checksumKind)
                text.append("<Size>")
                text.append(object.size)
                text.append("</Size>")
                text.append(copying: end)
                count += 1
            }
        }
        return count
    }

    mutating func checksum(_ algorithm: ChecksumAlgorithm?, _ kind: ObjectChecksum.Kind?) {
        piece(byteCountMax: 128) { $0.append(algorithm, kind) }
    }

    mutating func storageClass(_ storageClass: String?) {
        if let storageClass {
            element("StorageClass", storageClass)
        } else {
            raw("<StorageClass>STANDARD</StorageClass>")
        }
    }
}

extension OutputSpan<UInt8> {
    fileprivate mutating func append(_ algorithm: ChecksumAlgorithm?, _ kind: ObjectChecksum.Kind?) {
        // What an object gets if its client asks for nothing else.
        if case .crc64nvme? = algorithm, case .fullObject? = kind {
            return append("<ChecksumAlgorithm>CRC64NVME</ChecksumAlgorithm><ChecksumType>FULL_OBJECT</ChecksumType>")
        }
        if let algorithm {
            append("<ChecksumAlgorithm>")
            append(copying: algorithm.name)
            append("</ChecksumAlgorithm>")
        }
        if let kind {
            append("<ChecksumType>")
            append(copying: kind.name)
            append("</ChecksumType>")
        }
    }
}
