import Engines
import MetadataState
import NIOCore
import Testing

@Suite("Rewinding a bucket")
struct BucketRewindTests {
    private typealias Rewind = BucketRewind<LocalEngine>

    @Test("Keys come back, are replaced and removed, and a rewind can be rewound")
    func thereAndBack() async throws {
        let bed = try EngineBed()
        try await bed.withBucket(versioning: .enabled) { engine in
            try await engine.put("deleted", "1")
            try await engine.put("overwritten", "2")
            try await engine.put("same", "3")
            let large = try await engine.storeBody(300_000, seed: 1)
            try await engine.put("large", .stored(large))
            try await upload("parts", engine)
            let before = try await engine.contents()
            let moment = try await engine.index(of: .linearizable)
            for key in ["deleted", "large", "parts"] { try await engine.delete(key) }
            try await engine.put("overwritten", "other")
            try await engine.put("new", "4")
            let after = try await engine.contents()

            let expected: [String: Rewind.Outcome] = [
                "deleted": .bringBack, "large": .bringBack, "parts": .bringBack, "overwritten": .replace, "new": .remove,
            ]
            let start = try await engine.index(of: .linearizable)
            #expect(try await outcomes(engine, to: moment, isTrial: true) == expected)
            #expect(try await engine.contents() == after)
            #expect(try await outcomes(engine, to: moment) == expected)
            #expect(try await engine.contents() == before)
            #expect(try await engine.reader("parts").info.parts.map(\.number) == [2, 5])
            // The answer was lost, and the same is asked for once more; or all of it begins anew.
            #expect(try await outcomes(engine, to: moment, start: start) == expected)
            #expect(try await outcomes(engine, to: moment) == [:])
            #expect(try await engine.contents() == before)
            _ = try await outcomes(engine, to: start)
            #expect(try await engine.contents() == after)
        }
        #expect(try bed.check().problems == [])
    }

    @Test("What somebody writes meanwhile stays")
    func writtenMeanwhile() async throws {
        let bed = try EngineBed()
        try await bed.withBucket(versioning: .enabled) { engine in
            try await engine.put("a", "1")
            try await engine.put("b", "1")
            let moment = try await engine.index(of: .linearizable)
            try await engine.delete("a")
            try await engine.delete("b")
            let start = try await engine.index(of: .linearizable)
            try await engine.put("a", "newer")
            #expect(try await outcomes(engine, to: moment, start: start) == ["a": .writtenMeanwhile, "b": .bringBack])
            #expect(try await engine.get("a") == ByteBuffer(string: "newer"))
            try await engine.write(SetBucketVersioning(bucket: EngineBed.bucket, versioning: .suspended))
            await #expect(throws: EngineError.self) { try await outcomes(engine, to: moment) }
        }
    }

    @Test("Encrypted versions come back with their ciphertext and key, and locks stay with the old versions")
    func protected() async throws {
        let bed = try EngineBed()
        try await bed.withBucket(versioning: .enabled) { engine in
            try await engine.write(SetBucketLock(bucket: EngineBed.bucket))
            let encryption = ObjectEncryption(kind: .managed, key: WrappedKey(provider: .keyring, name: "n", ciphertext: [7]))
            let protection = ObjectProtection(lock: ObjectLock(legalHold: .on), encryption: encryption)
            let bodies: [String: VersionBody] = [
                "empty": .inline(EngineBed.pattern(0, 28, seed: 1)), "inline": .inline(EngineBed.pattern(0, 131_116, seed: 2)),
                "large": .stored(try await engine.storeBody(200_000, seed: 3)),
            ]
            for (key, body) in bodies {
                _ = try await engine.write(
                    PutObject(
                        bucket: EngineBed.bucket, key: ObjectKey(Array(key.utf8)), body: body, etag: EntityTag(high: 1, low: 0),
                        owner: EngineBed.owner, protection: protection))
            }
            try await upload("parts", engine, protection)
            let before = try await engine.contents()
            let held = try await engine.reader("parts").info.versionID
            let moment = try await engine.index(of: .linearizable)
            // The new "empty" differs from the old one only in being unencrypted.
            for key in before.keys { try await engine.put(key, "") }

            #expect(try await outcomes(engine, to: moment) == before.mapValues { _ in .replace })
            #expect(try await engine.contents() == before)
            for key in before.keys {
                #expect(try await engine.reader(key).info.protection == ObjectProtection(encryption: encryption))
            }
            #expect(try await engine.reader("parts", versionID: held).info.protection == protection)
        }
        #expect(try bed.check().problems == [])
    }

    @Test(
        "An external version comes back with its descriptions, unless they are released meanwhile", arguments: [false, true],
        [false, true])
    func external(hasParts: Bool, isRemoved: Bool) async throws {
        let (bed, commits) = (try EngineBed(), CommitGate())
        let engine = try bed.open(commits)
        try await engine.makeBucket(versioning: .enabled)
        let bodies = ["x", "y"].map { VersionBody.external(description: ByteBuffer(string: $0), length: 5 << 20) }
        if hasParts {
            try await upload("k", engine, bodies: [(2, bodies[0]), (5, bodies[1])])
        } else {
            try await engine.put("k", bodies[0])
        }
        let before = try await engine.contents()
        let old = try await engine.reader("k").info.versionID
        let moment = try await engine.index(of: .linearizable)
        try await engine.delete("k")
        if isRemoved {
            // The rewind reads the version while its removal is being committed.
            let count = commits.count
            commits.hold()
            async let removal = engine.delete("k", versionID: old)
            while commits.count == count { await Task.yield() }
            async let rewound = outcomes(engine, to: moment)
            while engine.status().waitingWriteCount == 0 { await Task.yield() }
            commits.release()
            let (_, found) = try await (removal, rewound)
            #expect(found == ["k": .writtenMeanwhile])
        } else {
            #expect(try await outcomes(engine, to: moment) == ["k": .bringBack])
            try await engine.delete("k", versionID: old)
        }
        #expect(try await engine.contents() == (isRemoved ? [:] : before))
        await engine.close()
        #expect(try bed.check().problems == [])
    }

    private func upload(_ key: String, _ engine: LocalEngine, _ protection: ObjectProtection? = nil) async throws {
        let first = try await engine.storeBody(Int(CipherLayout.storedSize(of: 5 << 20)), seed: 2)
        try await upload(
            key, engine, protection, bodies: [(2, .stored(first)), (5, .inline(EngineBed.pattern(0, 40, seed: 3)))])
    }

    private func upload(
        _ key: String, _ engine: LocalEngine, _ protection: ObjectProtection? = nil, bodies: [(UInt16, VersionBody)]
    ) async throws {
        let key = try ObjectKey(Array(key.utf8))
        let id = try await engine.write(
            CreateMultipartUpload(
                bucket: EngineBed.bucket, key: key, attributes: StoredAttributes(contentType: "a/b"), owner: EngineBed.owner,
                protection: protection))
        let upload = MultipartUploadReference(bucket: EngineBed.bucket, key: key, uploadID: id)
        for (number, body) in bodies {
            try await engine.write(
                PutPart(
                    upload: upload, number: number, body: body, etag: EntityTag(high: 0, low: UInt64(number)), checksum: nil))
        }
        let parts = bodies.map { CompletedPart(number: $0.0, etag: .tag(EntityTag(high: 0, low: UInt64($0.0))), checksum: nil) }
        _ = try await engine.write(CompleteMultipartUpload(upload: upload, parts: parts))
    }

    private func outcomes(
        _ engine: LocalEngine, to moment: UInt64, start: UInt64? = nil, isTrial: Bool = false
    ) async throws -> [String: Rewind.Outcome] {
        let now = try await engine.index(of: .linearizable)
        let rewind = Rewind(
            engine: engine, bucket: EngineBed.bucket, prefix: [], to: .index(moment), start: start ?? now)
        var found: [String: Rewind.Outcome] = [:]
        var marker: [UInt8]? = []
        while let after = marker {
            let page = try await rewind.page(after: after, isTrial: isTrial)
            for key in page.keys { found["\(key.key)"] = key.outcome }
            marker = page.next
        }
        return found
    }
}

extension ObjectEngine {
    /// Tag and bytes of each object.
    fileprivate func contents() async throws -> [String: [AnyHashable]] {
        var contents: [String: [AnyHashable]] = [:]
        for key in try await keys() {
            let (info, body) = try await reader(key)
            let sizes = info.parts.isEmpty ? [info.size] : info.parts.map(\.size)
            let storedSize = sizes.reduce(0) { $0 + CipherLayout.storedSize(of: $1, isEncrypted: info.isEncrypted) }
            contents[key] = [info.etag, info.attributes, try await body.readAll(storedSize)]
        }
        return contents
    }
}
