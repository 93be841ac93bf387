import Foundation
import RustFSMetadata
import Testing

/// The library as another package sees it: nothing here reaches behind its public interface.
@Suite("The library's engines", .timeLimit(.minutes(2)))
struct EngineTests {
    private let directory = FileManager.default.temporaryDirectory.appending(path: "library-\(UUID().uuidString)").path

    private var configuration: EngineConfiguration {
        var configuration = EngineConfiguration(directory: directory, logger: .silent)
        configuration.reservedByteCount = 0
        return configuration
    }

    /// Opens an engine, lets `body` use it, and closes it.
    private func use(
        _ other: EngineConfiguration? = nil, _ body: (LocalMetadataEngine) async throws -> Void
    ) async throws {
        let engine = try await LocalMetadataEngine(other ?? configuration)
        do { try await body(engine) } catch {
            await engine.close()
            throw error
        }
        await engine.close()
    }

    @Test("What was written is there when the directory is opened again, whatever its size")
    func persistence() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let sizes = [0, 1, 128 << 10, (128 << 10) + 1, 3_000_000]
        let attributes = ObjectAttributes(
            contentType: "image/jpeg", userMetadata: ["camera": "Ü 1"], tags: ["place": "harbour", "year": "2026"])
        func bytes(_ count: Int) -> [UInt8] { (0..<count).map { UInt8(truncatingIfNeeded: $0 &* 31 >> 3) } }
        let external = ObjectBody.external(description: Array("tape 7".utf8), byteCount: 1 << 40, md5: bytes(16))
        try await use { engine in
            try await engine.createBucket("photos")
            for size in sizes {
                try await engine.putObject("\(size)", in: "photos", .bytes(bytes(size)), attributes: attributes)
            }
            let pieces = AsyncStream { continuation in
                for _ in 0..<5 { continuation.yield(bytes(100_000)) }
                continuation.finish()
            }
            try await engine.putObject("pieces", in: "photos", pieces: pieces)
            try await engine.putObject("external", in: "photos", external)
        }
        try await use { engine in
            for size in sizes {
                let (object, body) = try await engine.getObject("\(size)", in: "photos")
                #expect(body == .bytes(bytes(size)), "\(size)")
                #expect(object.attributes == attributes && object.byteCount == UInt64(size) && !object.isExternal)
            }
            let (_, pieces) = try await engine.getObject("pieces", in: "photos")
            #expect(pieces == .bytes(Array(repeatElement(bytes(100_000), count: 5).joined())))
            let (object, body) = try await engine.getObject("external", in: "photos")
            #expect(body == external && object.isExternal && object.byteCount == 1 << 40)
            let page = try await engine.listObjects(in: "photos", countMax: 3)
            #expect(page.objects.map(\.key) == ["0", "1", "131072"] && page.next == "131072")
            #expect(try await engine.getBucketUsage("photos").objectCount == 7)
            await #expect(throws: MetadataError.self) { try await engine.getObject("3000000", in: "photos", byteCountMax: 10) }
        }
    }

    @Test("Versions stay, and have names that are the same texts for S3")
    func versions() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try await use { engine in
            try await engine.createBucket("photos")
            try await engine.setVersioning(true, of: "photos")
            let first = try await engine.putObject("a", in: "photos", .bytes([1]))
            let second = try await engine.putObject("a", in: "photos", .bytes([2]), if: .matches(first.etag))
            try await engine.putObject("ab", in: "photos", .bytes([3]))
            let marker = try await engine.deleteObject("a", in: "photos")
            #expect(marker.isDeleteMarker)
            #expect(await code { try await engine.headObject("a", in: "photos") } == .noSuchKey)
            let old = try await engine.getObject("a", in: "photos", versionID: first.versionID)
            #expect(old.body == .bytes([1]))
            let versions = try await engine.listVersions(of: "a", in: "photos")
            #expect(versions.map(\.versionID) == [marker.versionID, second.versionID, first.versionID])
            #expect(
                try await engine.listVersions(of: "a", in: "photos", after: second.versionID).map(\.versionID) == [
                    first.versionID
                ])
            #expect(VersionID(first.versionID.description) == first.versionID)
        }
        // As docs/formats has them: 12 bytes of a position in the log.
        #expect(VersionID("AAAAAAAAAAEAAAAC")?.description == "AAAAAAAAAAEAAAAC")
        #expect(VersionID("null") == .null && VersionID("AAAA") == nil && VersionID("") == nil)
    }

    @Test("A transaction is made as a whole, or not at all")
    func transactions() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try await use { engine in
            try await engine.createBucket("accounts")
            func registration(_ user: String, _ mail: String) -> Transaction {
                var transaction = Transaction()
                transaction.put("users/\(user)", in: "accounts", .bytes(Array(mail.utf8)), if: .absent)
                transaction.put("mails/\(mail)", in: "accounts", .bytes([]), if: .absent)
                return transaction
            }
            #expect(try await engine.commit(registration("ada", "a@example.org")).count == 2)
            // The address is taken.
            let refusal = await #expect(throws: MetadataError.self) {
                try await engine.commit(registration("bob", "a@example.org"))
            }
            #expect(refusal?.code == .preconditionFailed && refusal?.stepIndex == 1)
            #expect(try await engine.listObjects(in: "accounts").objects.map(\.key) == ["mails/a@example.org", "users/ada"])
            var move = Transaction()
            move.require(.present, of: "users/ada", in: "accounts")
            move.delete("users/ada", in: "accounts")
            move.put("users/eve", in: "accounts", .bytes([]))
            move.setTags(["was": "ada"], of: "users/eve", in: "accounts")
            let steps = try await engine.commit(move)
            #expect(steps.first == .done && steps.last == .done)
            #expect(try await engine.headObject("users/eve", in: "accounts").attributes.tags == ["was": "ada"])
        }
    }

    @Test("A watch goes on from the position that a program has kept, and waits for what is to come")
    func watching() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var kept = ""
        try await use { engine in
            let begin = try await engine.changePosition()
            try await engine.createBucket("photos")
            for key in ["a", "b", "c"] { try await engine.putObject(key, in: "photos", .bytes([1, 2])) }
            var changes = engine.watch(after: begin).makeAsyncIterator()
            #expect(try await changes.next()?.kind == .bucketCreated)
            #expect(try await changes.next()?.key == "a")
            let second = try #require(try await changes.next())
            #expect(second.kind == .objectCreated && second.byteCount == 2)
            kept = second.position.description
        }
        try await use { engine in
            let position = try #require(ChangePosition(kept))
            var changes = engine.watch(after: position, buckets: ["photos"]).makeAsyncIterator()
            #expect(try await changes.next()?.key == "c")
            // Inside the `async let`, the position could be read after the deletion.
            let end = try await engine.changePosition()
            async let next = engine.watch(after: end).first { _ in true }
            try await engine.deleteObject("a", in: "photos")
            let deletion = try await changes.next()
            #expect(deletion?.kind == .objectDeleted && deletion?.key == "a")
            #expect(try await next == deletion)
        }
    }

    @Test("Copies of a watch's iterator each get every change")
    func copiedWatch() async throws {
        try await withEngine { engine in
            var first = engine.watch(after: try await engine.changePosition(), prefix: "a/").makeAsyncIterator()
            try await engine.putObject("a/0", in: "data", .bytes([]))
            #expect(try await first.next()?.key == "a/0")
            var second = first
            for key in ["a/1", "b", "a/2"] { try await engine.putObject(key, in: "data", .bytes([])) }
            for key in ["a/1", "a/2"] {
                #expect(try await first.next()?.key == key)
                #expect(try await second.next()?.key == key)
            }
        }
    }

    @Test("A closed engine says so, and a watch of it ends with an error")
    func closing() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let engine = try await LocalMetadataEngine(configuration)
        #expect(await code { _ = try await LocalMetadataEngine(configuration) } == .inUse)
        let watch = Task { await code { for try await _ in engine.watch(after: nil) {} } }
        async let first: Void = engine.close()
        await engine.close()
        await first
        #expect(await watch.value == .unavailable)
        #expect(await code { try await engine.createBucket("late") } == .unavailable)
    }

    @Test("An engine that nobody has any more is closed, and gives its directory free")
    func release() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        func drop() async throws { _ = try await LocalMetadataEngine(configuration) }
        try await drop()
        var problem = MetadataError.Code?.some(.inUse)
        while problem == .inUse { problem = await code { try await use { _ in } } }
        #expect(problem == nil)
    }

    @Test("A snapshot becomes the directory of another engine")
    func snapshots() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let copy = EngineConfiguration(directory: "\(directory)/copy", logger: .silent)
        try await use { engine in
            try await engine.createBucket("photos")
            try await engine.putObject("a", in: "photos", .bytes([1]))
            let snapshot = try await engine.createSnapshot(at: "\(directory)/today.snap")
            #expect(snapshot.objectCount == 1 && snapshot.bucketCount == 1)
            #expect(await code { try await engine.createSnapshot(at: "\(directory)/today.snap") } == .invalidArgument)
            #expect(try await copy.restore(fromSnapshot: snapshot.path) == snapshot)
            #expect(await code { try await copy.restore(fromSnapshot: "\(directory)/LOCK") } == .unusableSnapshot)
            let writes = try await engine.metrics().writes
            #expect(writes.count == 1 && writes.median > .zero && writes.median == writes.percentile99)

            try await engine.putObject("large", in: "photos", .bytes([UInt8](repeating: 1, count: 200_000)))
            let bare = try await engine.createSnapshot(at: "\(directory)/bare.snap", withBodies: false)
            let rest = EngineConfiguration(directory: "\(directory)/rest", logger: .silent)
            #expect(try await rest.restoreSkippingLost(fromSnapshot: bare.path).map(\.key) == ["large"])
        }
        try await use(copy) { engine in
            let found = try await engine.getObject("a", in: "photos")
            #expect(found.body == .bytes([1]))
        }
    }

    @Test("What cannot be is refused before anything is opened, and the error names the property")
    func wrongConfigurations() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        typealias Node = ClusterConfiguration.Node
        let alone = ClusterConfiguration(nodeID: 1, nodes: [Node(id: 1, address: "127.0.0.1:7001")], security: .none)
        let cases: [(String, (inout EngineConfiguration) -> Void)] = [
            ("cluster is nil", { $0.cluster = nil }),
            ("owner", { $0.owner = "" }),
            ("cacheByteCount", { $0.cacheByteCount = -1 }),
            ("changesAgeMax", { $0.changesAgeMax = .seconds(1) }),
            ("cluster.nodeID is 2", { $0.cluster?.nodeID = 2 }),
            ("cluster.nodes contains a duplicate id", { $0.cluster?.nodes.append(Node(id: 1, address: "127.0.0.1:7002")) }),
            ("cluster.nodes has the address 'nowhere'", { $0.cluster?.nodes = [Node(id: 1, address: "nowhere")] }),
            ("cluster.listenAddress must not use port 0", { $0.cluster?.listenAddress = ":0" }),
            ("cluster.security is none", { $0.cluster?.nodes = [Node(id: 1, address: "10.0.0.1:7001")] }),
            ("cluster.security must", { $0.cluster?.security = .secrets(["short"]) }),
            ("cluster.electionTimeout must", { $0.cluster?.heartbeatInterval = .seconds(1) }),
            (
                "cluster.security: ",
                { $0.cluster?.security = .certificates(certificateFile: "/no", privateKeyFile: "/no", authorityFile: "/no") }
            ),
        ]
        for (problem, change) in cases {
            var configuration = configuration
            configuration.cluster = alone
            change(&configuration)
            let wrong = configuration
            let error = await #expect(throws: MetadataError.self, "\(problem)") { try await ReplicatedMetadataEngine(wrong) }
            #expect(error?.code == .invalidConfiguration)
            #expect(error?.message.hasPrefix(problem) == true, "\(error?.message ?? "")")
        }
    }
}
