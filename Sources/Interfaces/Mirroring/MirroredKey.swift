import Encryption
import Engines
import MetadataState
import Migration
import NIOCore
import NIOHTTP1
import S3Requests

/// One key on both sides of a mirror.
struct MirroredKey {
    let mirror: Mirror
    let target: MirrorTarget
    let key: ObjectKey
    /// Both buckets keep versions of it.
    let copiesVersions: Bool

    init(mirror: Mirror, target: MirrorTarget, key: ObjectKey, copiesVersions: Bool) {
        (self.mirror, self.target, self.key) = (mirror, target, key)
        // MinIO keeps only one version of a folder marker.
        self.copiesVersions = copiesVersions && !(target.isMinIO && key.bytes.last == UInt8(ascii: "/"))
    }

    var engine: any CoordinatedEngine { mirror.engine }

    /// Our versions as far as they can matter, oldest first.
    func history(countMax: Int? = nil) async throws(EngineError) -> [OwnVersion] {
        let countMax = countMax ?? (copiesVersions ? OwnListing.versionCountMax + 1 : 1)
        do { return try await OwnListing.history(of: key, in: mirror.settings.bucket, countMax: countMax, engine) } catch {
            // The deletions that have emptied it may still be on their way.
            if error.code == .noSuchBucket { return [] }
            throw error
        }
    }

    /// Why the version cannot be copied, as far as that is known without trying.
    func obstacle(to version: OwnVersion) async throws -> String? {
        if let obstacle = version.obstacle { return obstacle }
        if let obstacle = try await target.obstacle(to: key) { return obstacle }
        guard version.isEncrypted, case .failure(let reason) = try await target.encryptionHeaders() else { return nil }
        return reason.description
    }

    /// The version as its client wrote it. Nil: it is gone, and the change feed will bring the key again.
    /// - Parameter mayGoOn: is asked before each piece is read.
    func original(_ id: ObjectVersionID, mayGoOn: @escaping @Sendable () -> Bool = { true }) async throws -> SourceObject? {
        let request = GetObject(
            bucket: BucketReference(name: mirror.settings.bucket, requiredOwner: nil), key: key, versionID: id, read: .eventual)
        guard let (stored, body) = try await engine.existingVersion(request) else { return nil }
        let encryption = stored.protection?.encryption
        // The version `null` may have been replaced since it was listed.
        guard !stored.isExternal, encryption?.kind != .customer else { return nil }
        let cipher = try await cipher(for: encryption)
        var info = stored
        info.checksum = cipher?.checksum ?? stored.checksum
        return SourceObject(
            info, body: GuardedReader(base: try PlaintextReader(body, of: info, cipher: cipher), mayGoOn: mayGoOn))
    }

    private func cipher(for encryption: ObjectEncryption?) async throws -> ObjectCipher? {
        guard let encryption else { return nil }
        return ObjectCipher(encryption, dataKey: try await mirror.keys.unwrap(encryption.key, for: .reading))
    }

    /// Nil: the target has no such object.
    func copyHead(version: String? = nil) async throws -> SourceHead? {
        var request = S3Client.Request(method: .HEAD, bucket: target.bucket, key: key, query: ["versionId": version])
        do { return try SourceHead(try await target.client.send(request).headers) } catch let error as MigrationError
            where error.status == 404 || error.status == 400
        {
            if error.status == 404 { return nil }
        }
        // Only the answer to a GET says whether the target refuses the key, or something else.
        request.method = .GET
        do { return try SourceHead(try await target.client.open(request).headers) } catch let error as MigrationError
            where error.status == 404 || error.isAboutObject
        {
            return nil
        }
    }
}

extension EngineError {
    static var superseded: EngineError { EngineError(.unavailable, "a restore or another leader has interrupted the mirror") }
}

extension CoordinatedEngine {
    fileprivate func existingVersion(_ request: GetObject) async throws(EngineError) -> (ObjectInfo, VersionReader)? {
        do { return try await getObjectReader(request) } catch {
            if [.noSuchKey, .noSuchVersion, .deleteMarker].contains(error.code) { return nil }
            throw error
        }
    }
}

private struct GuardedReader: ObjectBodyReader {
    let base: PlaintextReader<VersionReader>
    let mayGoOn: @Sendable () -> Bool
    var inlineBytes: ByteBuffer? { nil }

    func read(at offset: UInt64, maxByteCount: Int) async throws(EngineError) -> ByteBuffer {
        try await read(at: offset, maxByteCount: maxByteCount, until: nil)
    }

    func read(at offset: UInt64, maxByteCount: Int, until end: UInt64?) async throws(EngineError) -> ByteBuffer {
        guard mayGoOn() else { throw .superseded }
        return try await base.read(at: offset, maxByteCount: maxByteCount, until: end)
    }
}
