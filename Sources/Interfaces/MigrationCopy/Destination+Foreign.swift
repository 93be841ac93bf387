import MetadataState
import Migration
import NIOHTTP1
import S3Requests

/// Reads what the destination has. Another maker's store gets no conditions and may ignore headers, so it is asked instead.
extension Destination {
    func keepable(_ history: [SourceVersion]) -> [SourceVersion] {
        isOurs ? history : ForeignHistory.keepable(history, by: run.maker)
    }

    /// Oldest first.
    /// - Parameter listed: what a listing of the bucket had for the key, which may be minutes old.
    func history(of key: ObjectKey, listed: [SourceVersion]? = nil) async throws -> [SourceVersion] {
        guard exists else { return [] }
        if let listed {
            if isOurs || !listed.isEmpty || run.options.isDryRun { return listed }
            // This is cheaper than a listing, for which MinIO reads the whole folder.
            do { try await client.send(.init(method: .HEAD, bucket: bucket, key: key)) } catch let error as MigrationError
                where !error.isTransient
            {
                if error.status == 404 { return [] }
            }
        }
        if listsVersions { return try await client.history(of: key, in: bucket) }
        var listing = SourceListing(
            client, bucket: bucket, withVersions: false, query: ["prefix": key.description, "max-keys": "2"])
        return try await listing.nextKey() == key ? try await listing.nextHistory() ?? [] : []
    }

    /// Ceph 16 ignores the lock of a multipart upload, so what a copy lacks is set afterwards.
    func completeLock(of object: SourceObject, key: ObjectKey, answer: HTTPHeaders) async throws {
        guard !isOurs, controls.hasLock, object.isLocked else { return }
        let version = answer.first(name: "x-amz-version-id")
        let request = S3Client.Request(method: .HEAD, bucket: bucket, key: key, query: ["versionId": version])
        let lock = try SourceHead(try await client.send(request).headers).lock
        if let wanted = object.activeRetention, lock.retention != wanted {
            try await setRetention(wanted, of: key, version: version)
        }
        if object.head.lock.legalHold == .on, lock.legalHold != .on {
            try await setLegalHold(isOn: true, of: key, version: version)
        }
    }

    /// A store that orders versions by their times may put two of the same time the wrong way round.
    func requireCurrent(_ version: SourceVersion, answer: HTTPHeaders) async throws {
        guard !isOurs, let id = answer.first(name: "x-amz-version-id") else { return }
        do {
            let current = try await client.send(.init(method: .HEAD, bucket: bucket, key: version.key)).headers
            if current.first(name: "x-amz-version-id") ?? id == id, !version.isDeleteMarker { return }
        } catch let error as MigrationError where error.status == 404 {
            if version.isDeleteMarker { return }
        }
        throw MigrationError("another version than the newest is current here: run the command again with --overwrite")
    }
}
