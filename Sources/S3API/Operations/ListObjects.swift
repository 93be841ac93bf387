package import HTTPServer
import Metadata
import NIOHTTP1

extension S3Operations {
    /// ListObjects, the first version of the listing: paged by the last key seen.
    package func listObjects(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bucket = try request.bucketReference()
        let parameters = try ListingParameters(request.query)
        let marker = try ListingParameters.text("marker", request.query)
        let page = try await request.answering { () async throws(MetadataError) in
            try await engine.listObjects(
                ListObjects(
                    bucket: bucket, prefix: parameters.prefix, delimiter: parameters.delimiter, startAfter: marker,
                    maxKeys: parameters.maxKeys, moment: request.moment, read: request.read))
        }
        try page.requireKnown(request)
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
        if let token, !token.isEmpty { position = try ContinuationToken.decode(token, of: request.moment) }
        let page = try await request.answering { () async throws(MetadataError) in
            try await engine.listObjects(
                ListObjects(
                    bucket: bucket, prefix: parameters.prefix, delimiter: parameters.delimiter, startAfter: position,
                    maxKeys: parameters.maxKeys, moment: request.moment, read: request.read))
        }
        try page.requireKnown(request)
        let encodesURL = parameters.encodesURL
        let showsOwner = request.query.string("fetch-owner")?.lowercased() == "true"
        return try await reply(to: request, root: "ListBucketResult", byteCountEstimate: page.byteCountEstimate) { document in
            document.element("Name", request.bucket)
            document.element("Prefix", key: parameters.prefix, encodesURL: encodesURL)
            if let token { document.element("ContinuationToken", token) }
            if !startAfter.isEmpty { document.element("StartAfter", key: startAfter, encodesURL: encodesURL) }
            if let next = page.nextStartAfter {
                document.element("NextContinuationToken", ContinuationToken.encode(next, of: request.moment))
            }
            document.element("KeyCount", page.objects.count + page.commonPrefixes.count)
            document.limits(parameters, isTruncated: page.nextStartAfter != nil)
            document.contents(page.objects, encodesURL: encodesURL, showsOwner: showsOwner)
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

    /// The keys of ListObjects. Each write to the buffer costs as much as fifty bytes of it, so that a key has few.
    fileprivate mutating func contents(_ objects: ListedObjects, encodesURL: Bool, showsOwner: Bool) {
        objects.forEachInPlace { key, object, texts in
            let isKeyPlain = URLEscape.isPlain(key)
            let isEndPlain = !showsOwner && texts.storageClass == nil
            if !isKeyPlain {
                raw("<Contents><Key>")
                self.key(key, encodesURL: encodesURL)
            }
            piece(byteCountMax: 384 + key.count) { text in
                if isKeyPlain {
                    text.append("<Contents><Key>")
                    text.append(copying: key)
                }
                text.append("</Key><LastModified>")
                ISODate.write(milliseconds: object.lastModifiedMilliseconds, to: &text)
                text.append("</LastModified><ETag>&quot;")
                object.etag.writeUnquoted(to: &text)
                text.append("&quot;</ETag>")
                text.append(object.checksumAlgorithm, object.checksumKind)
                text.append("<Size>")
                text.append(object.size)
                text.append("</Size>")
                guard isEndPlain else { return }
                text.append(Self.standardClass)
                text.append("</Contents>")
            }
            if isEndPlain { return }
            if showsOwner { owner(texts.owner) }
            storageClass(texts.storageClass)
            raw("</Contents>")
        }
    }

    private static var standardClass: StaticString { "<StorageClass>STANDARD</StorageClass>" }

    mutating func checksum(_ algorithm: ChecksumAlgorithm?, _ kind: ObjectChecksum.Kind?) {
        piece(byteCountMax: 128) { $0.append(algorithm, kind) }
    }

    mutating func storageClass(_ storageClass: String?) {
        if let storageClass {
            element("StorageClass", storageClass)
        } else {
            raw(Self.standardClass)
        }
    }
}

extension OutputSpan<UInt8> {
    fileprivate mutating func append(_ algorithm: ChecksumAlgorithm?, _ kind: ObjectChecksum.Kind?) {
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
