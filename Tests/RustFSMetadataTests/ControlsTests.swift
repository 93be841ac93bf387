import Engines
import Foundation
import Logging
import MetadataState
import NIOCore
import RustFSMetadata
import Testing

@Suite("The library obeys the controls that a server has set", .timeLimit(.minutes(1)))
struct ControlsTests {
    private let directory = FileManager.default.temporaryDirectory.appending(path: "library-\(UUID().uuidString)").path
    private let bucket = BucketReference(name: "data", requiredOwner: nil)
    private let owner = Owner(canonicalID: "owner", displayName: "owner")

    /// Lets `setUp` change a new bucket through the server's engine, and then opens the directory with the library.
    private func use(
        after setUp: (LocalEngine) async throws -> Void, _ body: (LocalMetadataEngine) async throws -> Void
    ) async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var configuration = EngineConfiguration(directory: directory, logger: .silent)
        configuration.reservedByteCount = 0
        let first = try await LocalMetadataEngine(configuration)
        try await first.createBucket("data")
        await first.close()
        let server = try await EngineOpening.local(configuration)
        do { try await setUp(server) } catch { Issue.record(error) }
        await server.close()
        let engine = try await LocalMetadataEngine(configuration)
        do { try await body(engine) } catch { Issue.record(error) }
        await engine.close()
    }

    @Test("The feed names the library's owner, even in another account's bucket")
    func actorOfChanges() async throws {
        try await use { server in
            try await server.write(CreateBucket(name: "theirs", owner: owner, location: ""))
        } _: { engine in
            try await engine.putObject("a", in: "theirs", .bytes([]))
            try await engine.setVersioning(true, of: "theirs")
            await engine.close()
            let server = try await EngineOpening.local(EngineConfiguration(directory: directory, logger: .silent))
            let page = try? await server.listChanges(ListChanges(after: nil, buckets: ["theirs"]))
            await server.close()
            #expect(page?.changes.map(\.record.cause.actor) == ["owner", "rustfsadmin", "rustfsadmin"])
        }
    }

    private func put(_ protection: ObjectProtection? = nil) -> PutObject {
        let byteCount = Int(CipherLayout.storedSize(of: 10, isEncrypted: protection?.isEncrypted ?? false))
        return PutObject(
            bucket: bucket, key: ObjectKey(validated: Array("old".utf8)),
            body: .inline(ByteBuffer(repeating: 7, count: byteCount)),
            etag: EntityTag(high: 0, low: 1), owner: owner, protection: protection)
    }

    @Test("A new version gets the default retention, and cannot be deleted")
    func lock() async throws {
        try await use { server in
            try await server.write(SetBucketVersioning(bucket: bucket, versioning: .enabled))
            try await server.write(
                SetBucketLock(bucket: bucket, defaultRetention: DefaultRetention(mode: .governance, count: 1)))
        } _: { engine in
            let written = try await engine.putObject("new", in: "data", .bytes([1]))
            #expect(
                await code { try await engine.deleteObject("new", in: "data", versionID: written.versionID) } == .objectLocked)
        }
    }

    @Test("A write beyond the quota is refused")
    func quota() async throws {
        try await use { server in
            try await server.write(SetQuota(.bucket, "data", quota: Quota(byteCountMax: 2)))
        } _: { engine in
            try await engine.putObject("fits", in: "data", .bytes([1, 2]))
            #expect(await code { try await engine.putObject("more", in: "data", .bytes([3])) } == .quotaExceeded)
        }
    }

    @Test("It returns no ciphertext, and stores no plaintext in a bucket that encrypts")
    func encryption() async throws {
        try await use { server in
            let key = WrappedKey(provider: .keyring, name: "one", ciphertext: [1])
            _ = try await server.write(put(ObjectProtection(encryption: ObjectEncryption(kind: .managed, key: key))))
            let settings = BucketEncryption(byDefault: BucketEncryption.Default(kind: .managed))
            try await server.write(SetBucketDocument(bucket: bucket, kind: .encryption, bytes: settings.encode()))
        } _: { engine in
            #expect(await code { try await engine.getObjectReader("old", in: "data").read(at: 0) } == .encrypted)
            #expect(await code { try await engine.getObject("old", in: "data") } == .encrypted)
            #expect(await code { try await engine.putObject("new", in: "data", .bytes([1])) } == .encrypted)
            let listed = try #require(try await engine.listObjects(in: "data", withBodies: true).objects.first?.content)
            #expect(listed.body == nil)
            var transaction = Transaction()
            transaction.put("new", in: "data", .bytes([1]))
            #expect(await code { try await engine.commit(transaction) } == .encrypted)
        }
    }

    @Test("It reads an object that was assembled from external parts")
    func externalParts() async throws {
        try await use { server in
            let (key, etag) = (put().key, put().etag)
            let id = try await server.write(
                CreateMultipartUpload(bucket: bucket, key: key, attributes: StoredAttributes(), owner: owner))
            let upload = MultipartUploadReference(bucket: bucket, key: key, uploadID: id)
            let parts = [1, 3].map { CompletedPart(number: $0, etag: .tag(etag), checksum: nil) }
            for part in parts {
                let body = VersionBody.external(description: ByteBuffer(bytes: [UInt8(part.number)]), length: 6 << 20)
                try await server.write(PutPart(upload: upload, number: part.number, body: body, etag: etag, checksum: nil))
            }
            _ = try await server.write(CompleteMultipartUpload(upload: upload, parts: parts))
        } _: { engine in
            let reader = try await engine.getObjectReader("old", in: "data")
            #expect(reader.externalParts.map(\.description) == [[1], [3]] && reader.externalDescription == nil)
            let listed = try await engine.listObjects(in: "data", withBodies: true).objects.first?.content
            #expect(listed?.externalParts == reader.externalParts && listed?.body == nil)
            #expect(await code { try await engine.getObject("old", in: "data") } == .invalidArgument)
        }
    }

    @Test("It applies lifecycle rules")
    func lifecycle() async throws {
        try await use { server in
            _ = try await server.write(put())
            let rules = LifecycleConfiguration(rules: [LifecycleRule(id: "all", expirationDateMilliseconds: 86_400_000)])
            try await server.write(SetBucketDocument(bucket: bucket, kind: .lifecycle, bytes: rules.encode()))
        } _: { engine in
            while await code({ try await engine.getObjectReader("old", in: "data") }) != .noSuchKey {
                try await Task.sleep(for: .milliseconds(20))
            }
        }
    }
}
