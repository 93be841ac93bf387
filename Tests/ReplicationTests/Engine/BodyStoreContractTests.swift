import BodyIdentity
import Engines
import Foundation
import Logging
import MetadataState
import NIOCore
import Replication
import Testing

/// What every `BodyStore` must do. A new implementation adds a case to `Kind`.
@Suite("The contract of a body store", .timeLimit(.minutes(2)))
struct BodyStoreContractTests {
    enum Kind: CaseIterable {
        case files, replicatedFiles

        var holders: [UInt64] { self == .files ? [] : [1] }
    }

    /// More than two blocks, and not a whole number of them.
    private let content = ByteBuffer(bytes: (0..<300_000).map { UInt8(truncatingIfNeeded: $0 &* 31 >> 3) })

    @Test("Bodies read back from any offset, through one reader", arguments: Kind.allCases)
    func readBack(_ kind: Kind) async throws {
        try await withStore(kind) { store in
            let other = ByteBuffer(repeating: 7, count: content.readableBytes)
            let bodies = [(try await write(content, to: store), content), (try await write(other, to: store), other)]
            let reader = store.makeReader(for: .request)
            for offset in [0, 131_071, 299_999, 5] {
                for (body, expected) in bodies {
                    let bytes = try await reader.read(body, at: UInt64(offset), maxByteCount: 1000)
                    #expect(body.length == 300_000 && (1...1000).contains(bytes.readableBytes))
                    #expect(bytes == expected.getSlice(at: offset, length: bytes.readableBytes))
                }
            }
        }
    }

    @Test("A receipt takes the holders to the write that names the body", arguments: Kind.allCases)
    func holders(_ kind: Kind) async throws {
        try await withStore(kind) { store in
            let writer = try await store.makeWriter()
            try await writer.write(content)
            let body = VersionBody.stored(try await writer.finish())
            let put = PutObject(
                bucket: BucketReference(name: "bucket", requiredOwner: nil), key: try ObjectKey(Array("k".utf8)), body: body,
                etag: EntityTag(high: 1, low: 2), owner: Owner(canonicalID: "o", displayName: "O"))
            #expect(put.change.receipt?.holders == kind.holders)
        }
    }

    @Test(
        "A write keeps its bodies, whether its holders are right, outdated or unknown",
        arguments: [1, 2], [[1], [9], []] as [[UInt64]])
    func offers(bodyCount: Int, holders: [UInt64]) async throws {
        try await withEngine(.replicatedFiles) { engine in
            let (store, owner) = (engine.bodies, Owner(canonicalID: "o", displayName: "O"))
            _ = try await engine.write(CreateBucket(name: "bucket", owner: owner, location: ""))
            var bodies: [StoredBody] = []
            for _ in 0..<bodyCount { bodies.append(try await write(content, to: store)) }
            let changes: [MetadataChange] = try bodies.map { body in
                .putObject(
                    PutObject(
                        bucket: BucketReference(name: "bucket", requiredOwner: nil),
                        key: try ObjectKey(Array("\(body.id)".utf8)),
                        body: .stored(body, holders: holders), etag: EntityTag(high: 1, low: 2), owner: owner))
            }
            if case .refused(_, let error) = try await engine.commit(changes) { throw error }
            for body in bodies { #expect(try await !isLost(body, in: store)) }
        }
    }

    @Test("A discarded body is gone, and others stay", arguments: Kind.allCases)
    func discard(_ kind: Kind) async throws {
        try await withStore(kind) { store in
            let (body, kept) = (try await write(content, to: store), try await write(content, to: store))
            await store.discard([body.id])
            #expect(try await isLost(body, in: store))
            #expect(try await !isLost(kept, in: store))
        }
    }

    @Test("A released body is deleted after its last pin", arguments: Kind.allCases)
    func release(_ kind: Kind) async throws {
        try await withStore(kind) { store in
            let (pinned, unpinned) = (try await write(content, to: store), try await write(content, to: store))
            store.lifetimes.endLookup(store.lifetimes.beginLookup(), pinning: [pinned.id])
            store.lifetimes.release([pinned.id, unpinned.id])
            while try await !isLost(unpinned, in: store) { try await Task.sleep(for: .milliseconds(2)) }
            #expect(try await !isLost(pinned, in: store))
            store.lifetimes.unpin([pinned.id])
            while try await !isLost(pinned, in: store) { try await Task.sleep(for: .milliseconds(2)) }
        }
    }

    @Test("A deletion that a slow reader has delayed spares a body that is moving back", arguments: Kind.allCases)
    func lateDeletion(_ kind: Kind) async throws {
        try await withEngine(kind) { engine in
            let (store, id, owner) = (engine.bodies, OutsideID(high: 1, low: 2), Owner(canonicalID: "o", displayName: "O"))
            let (body, last) = (try await write(content, to: store), try await write(content, to: store))
            func queueMove(to place: BodyPlace) async throws {
                _ = try await engine.write(OutsideChange.place(bucket: "bucket", place, move: true))
                while try await engine.write(OutsideChange.advanceJob(bucket: "bucket")) == 1 {}
            }
            _ = try await engine.write(CreateBucket(name: "bucket", owner: owner, location: ""))
            _ = try await engine.write(
                PutObject(
                    bucket: BucketReference(name: "bucket", requiredOwner: nil), key: try ObjectKey(Array("k".utf8)),
                    body: .stored(body), etag: EntityTag(high: 1, low: 2), owner: owner))
            _ = try await engine.write(OutsideChange.register(store: "far", id: id, lineage: id))

            let lookup = store.lifetimes.beginLookup()
            try await queueMove(to: .store("far"))
            let birth = try await engine.write(
                OutsideChange.reserve(body.id, store: "far", lineage: id, nonce: 1, forMove: true))
            let copy = OutsideCopy(store: "far", lineage: id, nonce: 1, body: body.id, birth: birth)
            #expect(try await engine.write(OutsideChange.finishMove(copy)) == 1)
            try await queueMove(to: .local)
            // This one is deleted after the other, and so tells when that has had its turn.
            store.lifetimes.release([last.id])
            store.lifetimes.endLookup(lookup, pinning: [])
            while try await !isLost(last, in: store) { try await Task.sleep(for: .milliseconds(2)) }
            let begun = try await engine.write(OutsideChange.beginReturn(body.id))
            #expect(await store.findKeepers(of: [body.id], asOf: begun) == [kind.holders])
        }
    }

    private func write(_ bytes: ByteBuffer, to store: any BodyStore) async throws -> StoredBody {
        let writer = try await store.makeWriter()
        try await writer.write(bytes)
        return try await writer.finish().body
    }

    private func isLost(_ body: StoredBody, in store: any BodyStore) async throws -> Bool {
        do throws(BodyStoreError) { _ = try await store.makeReader(for: .backup).read(body, at: 0, maxByteCount: 1) } catch {
            guard error.isLoss else { throw error }
            return true
        }
        return false
    }

    private func withStore(_ kind: Kind, _ test: (any BodyStore) async throws -> Void) async throws {
        try await withEngine(kind) { try await test($0.bodies) }
    }

    private func withEngine(_ kind: Kind, _ test: (any CoordinatedEngine) async throws -> Void) async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "bodies-\(UUID().uuidString)").path
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        switch kind {
        case .files:
            var configuration = LocalEngineConfiguration(
                keyValuePath: "\(directory)/kv", objectDataPath: "\(directory)/mx",
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
            configuration.reservedByteCount = 0
            let engine = try LocalEngine(configuration)
            do { try await test(engine) } catch { Issue.record(error) }
            await engine.close()
        case .replicatedFiles:
            let engine = try ReplicatedEngine.alone(in: directory)
            do {
                _ = try await engine.start()
                // Linearizable reads are refused until the node has founded its cluster.
                while (try? await engine.index(of: .linearizable)) == nil { try await Task.sleep(for: .milliseconds(10)) }
                try await test(engine)
            } catch { Issue.record(error) }
            await engine.close()
        }
    }
}
