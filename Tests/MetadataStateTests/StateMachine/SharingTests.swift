import BodyIdentity
import InMemoryStorage
import MetadataState
import Testing

extension ApplyHarness {
    /// The newest version of a key in "b".
    func source(_ key: String = "k") throws -> SharedSource {
        let found = try reader.version(of: Sample.key(key), id: nil, in: bucket())
        return SharedSource(bucket: "b", key: Sample.key(key), versionID: found.id, revision: found.revision)
    }

    mutating func queueBodies(of bucket: String, to place: BodyPlace) throws {
        try make(.outside(.place(bucket: bucket, place, move: true)))
        while try reader.outsideState()?.jobCount != 0 { try make(.outside(.advanceJob(bucket: bucket))) }
    }

    /// Does what the mover does before it proposes this.
    mutating func replacement(for move: BodyMove) throws -> ReplaceBody {
        var id = BodyID(origin: 77, sequence: index)
        if let store = move.target.store {
            id = id.bornOutside
            let state = try reader.outsideState()
            try make(.outside(.reserve(id, store: store, lineage: try #require(state).lineage, nonce: 1, forMove: false)))
        }
        return ReplaceBody(move.body.id, of: try #require(move.user), by: StoredBody(id: id, length: move.body.length))
    }

    fileprivate mutating func finishMoves() throws {
        for move in try reader.moves(after: nil, countMax: .max) {
            let request = try replacement(for: move)
            try make(request.change)
        }
        try tidy()
        try expectConsistent()
    }

    /// The stores of an object's bodies, with "" for the nodes.
    fileprivate func places(of key: String, in name: String) throws -> Set<String> {
        let record = try reader.bucket(named: name)
        let found = try reader.version(of: Sample.key(key), id: nil, in: try #require(record))
        var ids: [BodyID] = found.record.bodyID.map { [$0] } ?? []
        for part in try reader.manifest(at: found.storeKey)?.parts ?? [] {
            if case .stored(let id) = part.record.location { ids.append(id) }
        }
        return Set(try ids.map { try reader.bodyReference($0)?.copy?.store ?? "" })
    }
}

@Suite struct SharingTests {
    private static let body = StoredBody(id: Sample.bodyID(1), length: 5 << 20)
    private static let put = Sample.put("b", "k", Sample.stored(1, length: 5 << 20))

    private func copy(_ source: SharedSource, to key: String, in bucket: String = "b") -> MetadataChange {
        ShareObject(source, partCount: 100, bucket: Sample.reference(bucket), key: Sample.key(key), owner: Sample.owner).change
    }

    private func part(_ source: SharedSource, _ upload: MultipartUploadReference, _ number: UInt16) -> MetadataChange {
        SharePart(source, upload: upload, number: number, body: Self.body, etag: Sample.partETag(number)).change
    }

    private func harness(parts: UInt16) throws -> ApplyHarness {
        var harness = try ApplyHarness(coordinating: .unversioned, then: Sample.createBucket("c"))
        if parts == 0 { try harness.make(Self.put) } else { try harness.putObject("k", parts: parts, external: false) }
        try harness.tidy()
        return harness
    }

    @Test(
        "Bodies go with the last object that has them, in any bucket", arguments: [0, 2, 17, 100] as [UInt16], [false, true])
    func outliving(parts: UInt16, isSourceFirst: Bool) throws {
        var harness = try harness(parts: parts)
        let bodies = try harness.storedBodyIDs()
        try harness.make(copy(harness.source(), to: "copy", in: "c"))
        #expect(try harness.counters(of: "c") == harness.counters(of: "b"))
        let deletions = [Sample.delete("b", "k"), Sample.delete("c", "copy")]
        try harness.make(deletions[isSourceFirst ? 0 : 1])
        try harness.tidy()
        #expect(try harness.storedBodyIDs() == bodies)
        try harness.make(deletions[isSourceFirst ? 1 : 0])
        try harness.tidy()
        #expect(try harness.storedBodyIDs() == [])
    }

    @Test("A copy can replace its own source", arguments: [0, 2, 17] as [UInt16])
    func replacingSource(parts: UInt16) throws {
        var harness = try harness(parts: parts)
        let bodies = try harness.storedBodyIDs()
        try harness.make(copy(harness.source(), to: "k"))
        try harness.tidy()
        #expect(try harness.storedBodyIDs() == bodies)
        try harness.make(Sample.delete("b", "k"))
        try harness.tidy()
        #expect(try harness.storedBodyIDs() == [])
    }

    @Test("Parts keep a body beyond its source, however their upload ends", arguments: [0, 2, 20] as [UInt16])
    func parts(completedCount: UInt16) throws {
        var harness = try harness(parts: 0)
        let (source, upload) = (try harness.source(), try harness.begin("copy"))
        let numbers: [UInt16] = Array(1...21)
        try harness.makeEach((numbers + [1]).map { part(source, upload, $0) } + [Sample.delete("b", "k")])
        try harness.expectConsistent()
        #expect(try harness.reader.objects(needing: [Self.body.id]).count == numbers.count)
        if completedCount == 0 {
            try harness.make(.abortMultipartUpload(upload))
        } else {
            try harness.make(Sample.complete(upload, Array(1...completedCount)))
            try harness.tidy()
            #expect(try harness.storedBodyIDs() == [Self.body.id])
            try harness.make(Sample.delete("b", "copy"))
        }
        try harness.tidy()
        #expect(try harness.storedBodyIDs() == [])
    }

    @Test("Nothing is shared with another account, with an encrypted upload, or from a source that has changed")
    func refusals() throws {
        var harness = try harness(parts: 0)
        let source = try harness.source()
        try harness.make(Sample.createBucket("theirs", owner: Sample.stranger))
        #expect(try harness.code(copy(source, to: "k", in: "theirs")) == .noSuchVersion)
        #expect(try harness.reader.sharableBodies(of: source, part: nil, into: "theirs") == [])
        let (plain, encrypted) = (try harness.begin("p"), try harness.begin("e", Sample.encrypted))
        #expect(try harness.code(part(source, encrypted, 1)) != nil)
        try harness.make(Sample.put("b", "k", Sample.stored(2)))
        #expect(try harness.code(copy(source, to: "copy")) == .noSuchVersion)
        #expect(try harness.code(part(source, plain, 1)) == .noSuchVersion)
        #expect(try harness.storedBodyIDs() == [Sample.bodyID(2)])
    }

    @Test("A quota counts a copy in full")
    func quota() throws {
        var harness = try harness(parts: 0)
        let (source, upload) = (try harness.source(), try harness.begin("p"))
        try harness.write(SetQuota(.bucket, "b", quota: Quota(byteCountMax: 12 << 20)))
        try harness.make(copy(source, to: "first"))
        #expect(try harness.code(copy(source, to: "second")) == .quotaExceeded)
        #expect(try harness.code(part(source, upload, 1)) == .quotaExceeded)
        try harness.expectConsistent()
    }

    @Test("A lost body is not shared, and is blamed on every object that has it")
    func loss() throws {
        var harness = try harness(parts: 0)
        let upload = try harness.begin("p")
        try harness.make(copy(harness.source(), to: "copy", in: "c"))
        try harness.promote(lacking: [Self.body.id])
        let source = try harness.source()
        #expect(try harness.error(copy(source, to: "other")) == .lostBody)
        #expect(try harness.error(part(source, upload, 1)) == .lostBody)
        #expect(try harness.reader.objects(needing: [Self.body.id]).map(\.bucket) == ["b", "c"])
    }

    @Test("A body is shared only where the copy's own would go, and only if it is not queued to move")
    func places() throws {
        var harness = try harness(parts: 0)
        let (source, id) = (try harness.source(), OutsideID(high: 1, low: 1))
        func bodies(into bucket: String, store: String? = nil) throws -> [StoredBody] {
            var wanted = source
            wanted.copyStore = store
            return try harness.reader.sharableBodies(of: wanted, part: nil, into: bucket)
        }
        try harness.make(.outside(.register(store: "far", id: id, lineage: id)))
        #expect(try bodies(into: "c") == [Self.body])
        #expect(try bodies(into: "c", store: "far") == [])
        try harness.make(.outside(.place(bucket: "c", .store("far"), move: false)))
        #expect(try bodies(into: "c") == [])
        #expect(try harness.code(copy(source, to: "copy", in: "c")) == .noSuchVersion)
        try harness.make(Sample.createBucket("d"))
        try harness.queueBodies(of: "b", to: .store("far"))
        #expect(try bodies(into: "d") == [])
        #expect(try harness.code(copy(source, to: "copy", in: "d")) == .noSuchVersion)
    }

    // MARK: Moves

    /// "b" and "c" each have "k" with the same bodies, and there is a store "far".
    private func copied(parts: UInt16) throws -> ApplyHarness {
        var harness = try harness(parts: parts)
        let id = OutsideID(high: 1, low: 1)
        try harness.make(.outside(.register(store: "far", id: id, lineage: id)))
        try harness.make(copy(harness.source(), to: "k", in: "c"))
        return harness
    }

    @Test(
        "A move takes only its own bucket's object, which keeps its revision", arguments: [0, 2, 17] as [UInt16], ["b", "c"])
    func movingAlone(parts: UInt16, mover: String) throws {
        var harness = try copied(parts: parts)
        let (source, counters) = (try harness.source(), try harness.counters(of: mover))
        try harness.queueBodies(of: mover, to: .store("far"))
        try harness.finishMoves()
        #expect(try harness.places(of: "k", in: mover) == ["far"])
        #expect(try harness.places(of: "k", in: mover == "b" ? "c" : "b") == [""])
        #expect(try harness.source() == source)
        #expect(try harness.counters(of: mover) == counters)
        try harness.makeEach([Sample.delete("b", "k"), Sample.delete("c", "k")])
        try harness.tidy()
        #expect(try harness.storedBodyIDs() == [])
    }

    @Test("A part that is the last user of its body can be copied again")
    func repeatedPart() throws {
        var harness = try harness(parts: 0)
        let id = OutsideID(high: 1, low: 1)
        try harness.make(.outside(.register(store: "far", id: id, lineage: id)))
        let (source, upload) = (try harness.source(), try harness.begin("p"))
        try harness.make(part(source, upload, 1))
        try harness.queueBodies(of: "b", to: .store("far"))
        let moves = try harness.reader.moves(after: nil, countMax: 9)
        let ofSource = try #require(moves.first { if case .version? = $0.user { true } else { false } })
        let replacement = try harness.replacement(for: ofSource)
        try harness.make(replacement.change)
        try harness.make(.outside(.place(bucket: "b", .local, move: false)))
        try harness.make(part(source, upload, 1))
        try harness.expectConsistent()
        #expect(try harness.reader.objects(needing: [Self.body.id]).count == 1)
    }

    @Test("An earlier state's bodies are recognized after moves have replaced them", arguments: [0, 2, 17] as [UInt16])
    func twins(parts: UInt16) throws {
        var harness = try copied(parts: parts)
        let (saved, ids) = (harness.reader, try harness.storedBodyIDs())
        #expect(try harness.reader.twins(of: ids, in: saved).isEmpty)
        for bucket in ["b", "c"] { try harness.queueBodies(of: bucket, to: .store("far")) }
        try harness.finishMoves()
        let twins = try harness.reader.twins(of: ids, in: saved)
        for id in ids {
            let originals = try twins[id, default: []].map { try harness.reader.original(of: $0) }
            #expect(originals == [id, id])
        }
    }

    @Test("An encrypted version is the same content after a move has replaced its body")
    func encryptedContent() throws {
        var harness = try harness(parts: 0)
        let id = OutsideID(high: 1, low: 1)
        try harness.make(.outside(.register(store: "far", id: id, lineage: id)))
        let length = CipherLayout.storedSize(of: 1 << 20, isEncrypted: true)
        try harness.make(Sample.put("k", body: Sample.stored(2, length: length), protection: Sample.encrypted))
        let request = ShareObject(
            try harness.source(), bucket: Sample.reference("c"), key: Sample.key("k"), owner: Sample.owner,
            protection: Sample.encrypted)
        try harness.make(request.change)
        let version = try harness.reader.version(of: Sample.key("k"), id: nil, in: harness.bucket())
        let key = try #require(version.record.protection?.encryption?.key)
        let place = RewrapKey(
            bucket: Sample.reference("b"), key: Sample.key("k"), isUpload: false, position: version.position, expected: key,
            new: key)
        try harness.queueBodies(of: "b", to: .store("far"))
        try harness.finishMoves()
        #expect(try harness.places(of: "k", in: "b") == ["far"])
        #expect(try harness.reader.encryptedContent(at: place)?.identities == [.body(Sample.bodyID(2))])
    }

    @Test("Decoded content tells the same body for a part as the manifest")
    func cachedPart() throws {
        let harness = try harness(parts: 100)
        let (reader, source, bucket) = (harness.reader, try harness.source(), try harness.bucket())
        let version = try reader.version(of: Sample.key("k"), id: nil, in: bucket)
        let manifest = try reader.manifest(of: version)
        let content = try reader.content(of: version, manifest: manifest)
        let parts = reader.info(version, manifest: manifest, in: bucket).parts
        for number: UInt16 in 0...101 {
            let bodies = try reader.sharableBodies(of: source, part: number, into: "c")
            #expect(content.storedBody(ofPart: number, among: parts) == bodies.first)
        }
    }

    @Test("A pending move follows a rename", arguments: [0, 2, 17] as [UInt16])
    func renaming(parts: UInt16) throws {
        var harness = try copied(parts: parts)
        try harness.queueBodies(of: "b", to: .store("far"))
        try harness.make(Sample.rename("k", to: "l"))
        try harness.finishMoves()
        #expect(try harness.places(of: "l", in: "b") == ["far"])
        #expect(try harness.places(of: "k", in: "c") == [""])
    }

    @Test("A pending move follows a completion", arguments: [2, 20] as [UInt16])
    func completing(count: UInt16) throws {
        var harness = try copied(parts: 0)
        let (source, upload) = (try harness.source(), try harness.begin("p"))
        let numbers: [UInt16] = Array(1...21)
        try harness.makeEach(numbers.map { part(source, upload, $0) })
        try harness.queueBodies(of: "b", to: .store("far"))
        try harness.make(Sample.complete(upload, Array(1...count)))
        try harness.finishMoves()
        #expect(try harness.places(of: "p", in: "b") == ["far"])
        #expect(try harness.places(of: "k", in: "c") == [""])
    }

    @Test("A deletion, an overwrite or another target ends a pending move", arguments: [0, 2, 17] as [UInt16], 0..<3)
    func overtaking(parts: UInt16, way: Int) throws {
        var harness = try copied(parts: parts)
        try harness.queueBodies(of: "b", to: .store("far"))
        let late = try harness.replacement(for: harness.reader.moves(after: nil, countMax: 1)[0])
        switch way {
        case 0: try harness.make(Sample.delete("b", "k"))
        case 1: try harness.make(Sample.put("b", "k", Sample.stored(900)))
        default: try harness.queueBodies(of: "b", to: .local)
        }
        try harness.tidy()
        #expect(try harness.reader.moves(after: nil, countMax: 1) == [])
        #expect(try harness.code(late.change) == .preconditionFailed)
        #expect(try harness.reader.location(of: late.new.id) == nil)
        try harness.expectConsistent()
    }

    @Test("A body that only one object has left moves as a whole again")
    func lastUser() throws {
        var harness = try copied(parts: 0)
        try harness.make(Sample.delete("c", "k"))
        try harness.queueBodies(of: "b", to: .store("far"))
        #expect(try harness.reader.moves(after: nil, countMax: 9) == [BodyMove(body: Self.body, target: .store("far"))])
    }
}
