package import KeyValueStore
package import NIOCore

/// One view, read at one tier.
package struct EngineReader {
    package let view: EngineView
    package let metadata: MetadataReader<RocksDBSnapshot>

    package init(_ view: EngineView, tier: ReadTier) {
        self.view = view
        metadata = MetadataReader(view.snapshot, tier: tier)
    }

    /// - Throws: `.noSuchBucket`, `.accessDenied`, `.accessChanged`.
    package func bucket(_ reference: BucketReference) throws(MetadataReadError) -> BucketRecord {
        let version = reference.access == nil ? nil : view.access.versions?[reference.scope]
        return try view.buckets.bucket(reference, access: version, metadata)
    }

    package func bucket(named name: String) throws(MetadataReadError) -> BucketRecord? {
        try view.buckets.record(named: name, metadata)
    }

    package func info(of request: GetObject) throws(MetadataReadError) -> ObjectInfo {
        let bucket = try bucket(request.bucket)
        let version = try version(request, in: bucket, withBytes: false)
        if version.hasManyParts, let cached = cached(version, in: bucket) { return cached.info }
        return metadata.info(version, manifest: try metadata.manifest(of: version), in: bucket)
    }

    package func object(_ request: GetObject) throws(MetadataReadError) -> (info: ObjectInfo, content: ObjectContent) {
        let bucket = try bucket(request.bucket)
        let version = try version(request, in: bucket)
        if version.hasManyParts, let cached = cached(version, in: bucket) { return cached }
        let manifest = try metadata.manifest(of: version)
        var content = try metadata.content(of: version, manifest: manifest)
        let info = metadata.info(version, manifest: manifest, in: bucket)
        if version.hasManyParts {
            content.bodySet = BodySet(content.storedBodies)
            view.parts.insert(
                PartCache.Entry(
                    record: version.record, replacedPartCount: replacedPartCount, parts: info.parts, content: content),
                at: version.storeKey)
        }
        return (info, content)
    }

    private var replacedPartCount: UInt64 { view.outside?.replacedPartCount ?? 0 }

    func cacheEntry(of version: FoundVersion) -> PartCache.Entry? {
        view.parts.entry(of: version).flatMap { $0.replacedPartCount == replacedPartCount ? $0 : nil }
    }

    private func cached(_ version: FoundVersion, in bucket: BucketRecord) -> (info: ObjectInfo, content: ObjectContent)? {
        guard let entry = cacheEntry(of: version) else { return nil }
        var info = metadata.info(version, manifest: nil, in: bucket)
        info.parts = entry.parts
        return (info, entry.content)
    }

    /// Nil if some of its bytes are not in the store.
    fileprivate func wholeObject(_ request: GetObject) throws(MetadataReadError) -> (info: ObjectInfo, bytes: ByteBuffer)? {
        let bucket = try bucket(request.bucket)
        let version = try version(request, in: bucket)
        let manifest = try metadata.manifest(of: version)
        guard let bytes = try metadata.wholeBytes(of: version, manifest: manifest) else { return nil }
        return (metadata.info(version, manifest: manifest, in: bucket), bytes)
    }

    private func version(_ request: GetObject, in bucket: BucketRecord, withBytes: Bool = true) throws(MetadataReadError)
        -> FoundVersion
    {
        let version = try metadata.version(of: request.key, id: request.versionID, in: bucket, withBytes: withBytes)
        // A version with an id is the one that was found for the moment, whatever its date.
        if case .version? = request.versionID { return version }
        if let moment = request.moment, !moment.includes(version.position, version.record.writtenMilliseconds) {
            throw .unknownVersion
        }
        return version
    }
}

extension EngineView {
    /// - Returns: nil where the disk has to be asked.
    @inline(__always)
    package func readFromMemory<Value>(
        _ body: (EngineReader) throws(MetadataReadError) -> Value
    ) throws(EngineError) -> Value? {
        do throws(MetadataReadError) {
            return try body(EngineReader(self, tier: .memory))
        } catch {
            switch error {
            case .needsDisk: return nil
            case .failed(let error): throw error
            }
        }
    }

    package func objectAtHand(_ request: GetObject) throws(EngineError) -> (info: ObjectInfo, bytes: ByteBuffer)? {
        let found = try readFromMemory { reader throws(MetadataReadError) in try reader.wholeObject(request) }
        guard case let found?? = consume found else { return nil }
        return found
    }
}

extension MetadataReadError {
    /// As it is where the disk was allowed.
    package var onDisk: EngineError {
        switch self {
        case .failed(let error): error
        case .needsDisk: EngineError(.ioError, "the store could not complete a read even with disk access allowed")
        }
    }
}
