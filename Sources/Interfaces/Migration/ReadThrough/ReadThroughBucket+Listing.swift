import Engines
import HTTP1Server
import MetadataState

extension ReadThroughBucket {
    private static var pageCountMax: Int { 1000 }
    /// For the source's answer, and both listings.
    private static var pageByteCount: Int { pageCountMax * (4 << 10) }

    /// Both listings as one. Each key is as a read of it would find it at some moment of the call.
    func list(_ request: ListObjects) async throws -> ListObjectsPage {
        var page = ListObjectsPage(objects: [], commonPrefixes: [], nextStartAfter: nil)
        guard request.maxKeys > 0 else { return page }
        var (asked, last) = (request, request.startAfter)
        (asked.read, asked.maxKeys) = (.eventual, min(request.maxKeys + 2, Self.pageCountMax))
        while true {
            let (theirs, ours) = (try await listSource(asked), try await engine.listObjects(asked))
            // Beyond it one of the two is not known yet.
            let end = [theirs, ours].compactMap(\.nextStartAfter).min { $0.lexicographicallyPrecedes($1) }
            let atSource = Dictionary(theirs.objects.map { ($0.key.bytes, $0) }) { first, _ in first }
            let (ourFolders, theirFolders) = (Set(ours.commonPrefixes), Set(theirs.commonPrefixes))
            let names = ourFolders.union(theirFolders).union(atSource.keys).union(ours.objects.map(\.key.bytes))
            for name in names.sorted(by: { $0.lexicographicallyPrecedes($1) })
            where end?.lexicographicallyPrecedes(name) != true {
                // A thousand lookups take long, and other requests wait.
                await Task.yield()
                var object: ListedObject?
                if !ourFolders.contains(name) {
                    if theirFolders.contains(name) {
                        guard try await hasObjects(below: name) else { continue }
                    } else {
                        let key = ObjectKey(validated: name)
                        object = try await counts(key) ? try await listed(key) : atSource[name]
                        if object == nil { continue }
                    }
                }
                if page.objects.count + page.commonPrefixes.count == request.maxKeys {
                    page.nextStartAfter = last
                    return page
                }
                if let object { page.objects.append(object) } else { page.commonPrefixes.append(name) }
                last = name
            }
            guard let end else { return page }
            try Task.checkCancellation()
            if page.objects.count + page.commonPrefixes.count == request.maxKeys {
                page.nextStartAfter = last
                return page
            }
            // The request has reserved only for the keys that it asked for.
            try await KeptMemory.reserve(Self.pageByteCount, ifCancelled: CancellationError())
            (asked.startAfter, asked.maxKeys) = (end, Self.pageCountMax)
        }
    }

    /// Read once more: it may have been copied since the listing.
    private func listed(_ key: ObjectKey) async throws -> ListedObject? {
        let first = try await engine.listObjects(ListObjects(bucket: reference, prefix: key.bytes, maxKeys: 1, read: .eventual))
        return first.objects.first { $0.key == key }
    }

    /// Clients may have deleted all that the source has in a folder.
    private func hasObjects(below folder: [UInt8]) async throws -> Bool {
        do {
            let noted = try await engine.listObjects(ListObjects(bucket: notes, prefix: folder, maxKeys: 1, read: .eventual))
            if noted.objects.isEmpty { return true }
        } catch let error where error.code == .noSuchBucket { return true }
        return try await !list(ListObjects(bucket: reference, prefix: folder, maxKeys: 1)).objects.isEmpty
    }

    /// The next keys and folders of the source: at least one, unless there are no more.
    private func listSource(_ request: ListObjects) async throws -> ListObjectsPage {
        let empty = ListObjectsPage(objects: [], commonPrefixes: [], nextStartAfter: nil)
        let folding = SourceFolding(prefix: request.prefix, delimiter: request.delimiter, startAfter: request.startAfter)
        guard var query = folding.query else { return empty }
        query["max-keys"] = "\(request.maxKeys)"
        var listing = SourceListing(source, bucket: info.name, withVersions: false, query: query)
        while let listed = try await listing.nextPage() {
            let (objects, folders) = folding.fold(listed)
            if let last = (objects.map(\.key.bytes) + folders).max(by: { $0.lexicographicallyPrecedes($1) }) {
                let entries = objects.map {
                    ListedObject(
                        key: $0.key, etag: $0.etag, size: $0.size, lastModifiedMilliseconds: $0.modifiedMilliseconds,
                        storageClass: nil, owner: info.owner, checksumAlgorithm: nil, checksumKind: nil)
                }
                return ListObjectsPage(
                    objects: entries, commonPrefixes: folders, nextStartAfter: listed.next == nil ? nil : last)
            }
        }
        return empty
    }
}
