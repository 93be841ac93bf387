import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import Synchronization
import TextFormats

/// Makes a bucket at the destination ready for its objects.
extension BucketCopy {
    struct PreparedBucket {
        let name: String
        /// Whether the source's versions are copied.
        var isVersioned = false
        var isReadThrough = false
        /// It has keys outside the prefix, which every setting would affect.
        var isShared = false
        /// It gets no setting that it lacks: it is shared, or a client may have removed the setting.
        var isInUse = false
        /// What the store is known to lack.
        var lacking: Set<StoreFeature> = []
    }

    func prepare(_ name: String) async throws -> (PreparedBucket, PreparedControls) {
        let status = try await retrying {
            let status = try await source.versioning(of: name)
            // One wrong answer would leave all noncurrent versions behind.
            return status.isEmpty ? try await source.versioning(of: name) : status
        }
        let lock = try await sourceLock(of: name)
        var bucket = PreparedBucket(name: name, isVersioned: !status.isEmpty && !options.omitted.contains(.versions))
        let isNew = !existing.contains(name)
        let hasCreated = isNew ? try await retrying { try await create(name, withLock: lock?.isEnabled == true) } : false
        do {
            if maker != .ours {
                // A dry run has to ask about another bucket.
                if let asked = isHere(name) ? name : existing.first {
                    bucket.lacking = try await target.lackingFeatures(in: asked, key: options.probeKey)
                }
            } else if isHere(name) {
                bucket.isReadThrough = try await isReadThrough(name)
            }
            if !hasCreated, !bucket.isReadThrough { bucket.isShared = try await hasKeysOutsidePrefix(name) }
            bucket.isInUse = bucket.isShared || bucket.isReadThrough && !isNew
            if bucket.isShared { log.remark(name, "it has keys outside the prefix here, so its settings stay as they are") }
            if bucket.isVersioned {
                try await retrying { try await enableVersioning(of: bucket) }
                if status != "Enabled" {
                    log.remark(name, "versioning was enabled here to copy the versions: suspend it when the copy is complete")
                }
            }
            return (bucket, try await prepareControls(of: bucket, sourceLock: lock))
        } catch let error as MigrationError where hasCreated && maker != .ours && !error.isTransient {
            // A store deletes only an empty bucket.
            try? await change(.init(method: .DELETE, bucket: name))
            log.countInBucket { ($0.isNew, $0.settings) = (false, []) }
            throw error
        }
    }

    /// False for a bucket that a dry run would have created.
    func isHere(_ bucket: String) -> Bool { uncreated.withLock { !$0.contains(bucket) } }

    /// Empty if the bucket has never had versioning.
    func versioningHere(of bucket: String) async throws -> String {
        isHere(bucket) ? try await target.versioning(of: bucket) : ""
    }

    /// MinIO and Ceph enable object lock only while they create a bucket.
    /// - Returns: false if it was there.
    private func create(_ bucket: String, withLock: Bool) async throws -> Bool {
        // The list of buckets lacks those of other accounts, and not every store says that a bucket exists already.
        if options.isDryRun || maker != .ours, try await answers(for: bucket) { return false }
        var request = S3Client.Request(method: .PUT, bucket: bucket)
        if withLock, !options.omitted.contains(.locks) { request.headers["x-amz-bucket-object-lock-enabled"] = "true" }
        while true {
            do {
                try await change(request)
                break
            } catch let error as MigrationError {
                if error.code == "BucketAlreadyOwnedByYou" { return false }
                if error.code == "IllegalLocationConstraintException", request.body.isEmpty {
                    // AWS needs the region, which Ceph refuses unless it has one of that name.
                    let place = "<LocationConstraint>\(options.region)</LocationConstraint>"
                    request.body = Array("<CreateBucketConfiguration>\(place)</CreateBucketConfiguration>".utf8)
                } else {
                    // The attempt to enable the lock afterwards reports what is wrong with it.
                    guard [400, 403, 501].contains(error.status), !error.isTransient, !request.headers.isEmpty else {
                        throw error
                    }
                    request.headers = [:]
                }
            }
        }
        if options.isDryRun { uncreated.withLock { _ = $0.insert(bucket) } }
        log.countInBucket { $0.isNew = true }
        return true
    }

    /// Whether the destination has the bucket. Fails if the region is wrong, which MinIO overlooks when it lists buckets.
    private func answers(for bucket: String) async throws -> Bool {
        do {
            try await target.send(.init(method: .HEAD, bucket: bucket))
            return true
        } catch let error as MigrationError where error.status == 400 {
            // Only the answer to a GET says why.
            do { _ = try await target.versioning(of: bucket) } catch let error as MigrationError {
                if MigrationError.wrongRegionCodes.contains(error.code) { throw error }
            }
        } catch is MigrationError {}
        return false
    }

    private func enableVersioning(of bucket: PreparedBucket) async throws {
        if try await versioningHere(of: bucket.name) == "Enabled" { return }
        try await enable(.versions, in: bucket) {
            let document = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            try await put("versioning", Array(document.utf8), of: bucket.name)
        }
    }

    /// Makes a change that the copies need, or else says why the bucket cannot take them.
    func enable(_ feature: StoreFeature, in bucket: PreparedBucket, _ body: () async throws -> Void) async throws {
        if bucket.lacking.contains(feature) { throw feature.refusal() }
        if bucket.isShared {
            throw MigrationError(
                "the bucket here does not keep \(feature.rawValue), and enabling them would affect its keys outside the prefix:"
                    + " enable them yourself")
        }
        do { try await body() } catch let error as MigrationError where maker != .ours && !error.isTransient {
            throw feature.refusal(error)
        }
    }

    /// Such a bucket does not list its versions, which a copy from outside needs: none is made by mistake.
    func isReadThrough(_ bucket: String) async throws -> Bool {
        let query = ["versions": "", "max-keys": "1", "prefix": options.prefix.isEmpty ? nil : options.prefix]
        do { try await target.send(.init(bucket: bucket, query: query)) } catch let error as MigrationError
            where error.isUnsupported
        {
            return true
        }
        return false
    }

    private func hasKeysOutsidePrefix(_ bucket: String) async throws -> Bool {
        if options.prefix.isEmpty { return false }
        do {
            let withVersions = try await versioningHere(of: bucket) != ""
            // The first key of all, and the first one behind the prefix.
            for start in [nil, options.prefix + "\u{10FFFF}"] {
                let query = ["max-keys": "2", withVersions ? "key-marker" : "start-after": start]
                var listing = SourceListing(target, bucket: bucket, withVersions: withVersions, query: query)
                while let key = try await listing.nextKey() {
                    if !options.includes(key) { return true }
                    if start == nil { break }
                    _ = try await listing.nextHistory()
                }
            }
            return false
        } catch let error as MigrationError where !error.isTransient {
            // The key's permissions may end at the prefix.
            return true
        }
    }
}
