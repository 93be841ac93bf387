import InMemoryStorage
import KeyValueStore
import MetadataState
import NIOCore
import Testing

@Suite struct EmbeddedBytesTests {
    private static let most = String(repeating: "m", count: EmbeddedBytes.byteCountMax)
    private static let tooMuch = most + "!"

    private static func body(_ text: String, isExternal: Bool) -> VersionBody {
        isExternal ? Sample.external(text) : Sample.inline(text)
    }

    @Test("From cluster version 15, up to 1 KiB is in the record and nothing in `inline`", arguments: [false, true])
    func threshold(isExternal: Bool) throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let steps: [(isUpgraded: Bool, text: String, isEmbedded: Bool)] = [
            (false, "old", false), (true, Self.most, true), (true, Self.tooMuch, false), (true, "1", true), (true, "2", true),
            (false, "restored", false),
        ]
        for step in steps {
            harness.hasSafeDefaults = step.isUpgraded
            try harness.make(Sample.put("b", "k", Self.body(step.text, isExternal: isExternal)))
            #expect(try harness.newest().embedded == (step.isEmbedded ? ByteBuffer(string: step.text) : nil))
            #expect(try harness.contents()[KeySchema.inline.index].isEmpty == step.isEmbedded)
            #expect(try harness.object().bytes == ByteBuffer(string: step.text))
            try harness.expectConsistent()
        }
    }

    @Test("Replacing or deleting an embedded body writes one record besides the feed")
    func writeCount() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        harness.hasSafeDefaults = true
        try harness.make(Sample.put("b", "k"))
        let transaction = harness.store.makeTransaction()
        var machine = harness.machine
        machine.endChangeHistory(in: transaction)
        for change in [Sample.put("b", "k"), Sample.delete("b", "k")] {
            var effects = ApplyEffects()
            let (counting, index) = (CountingTransaction(transaction), machine.appliedIndex + 1)
            let operation = MetadataOperation(opID: index, timestamp: 1_000, change: change)
            _ = try machine.apply(operation, at: index, in: counting, effects: &effects)
            #expect(counting.work.writeCount == 1 && counting.work.readCount == 1)
        }
    }

    @Test(
        "The bytes survive every change of their record, wherever they began",
        arguments: [BucketVersioning.unversioned, .enabled],
        [(false, false), (false, true), (true, false), (true, true)])
    func rewrites(versioning: BucketVersioning, kind: (isExternal: Bool, beginsEmbedded: Bool)) throws {
        var harness = try ApplyHarness(coordinating: versioning)
        harness.hasSafeDefaults = kind.beginsEmbedded
        try harness.make(Sample.put("b", "k", Self.body("bytes", isExternal: kind.isExternal)))
        harness.hasSafeDefaults = true
        let tags = [ResourceTag(key: "a", value: "b")]
        let attributes = StoredAttributes(contentType: "x/y")
        let changes: [(MetadataChange, key: String)] = [
            (SetObjectTagging(bucket: Sample.bucket, key: Sample.key("k"), versionID: nil, tags: tags).change, "k"),
            (
                SetObjectAttributes(bucket: Sample.bucket, key: Sample.key("k"), expected: .any, attributes: attributes).change,
                "k"
            ),
            (Sample.rename("k", to: "l"), "l"), (Sample.rename("l", to: "k"), "k"),
        ]
        for (change, key) in changes {
            try harness.make(change)
            #expect(try harness.object(key).bytes == ByteBuffer(string: "bytes"))
            try harness.expectConsistent("\(change)")
        }
        #expect(try harness.newest().embedded != nil && harness.released() == [])
        for key in ["k", "l"] { for id in try harness.ids(key) { try harness.make(Sample.delete("b", key, id)) } }
        #expect(try harness.released() == (kind.isExternal ? ["bytes"] : []))
        try harness.expectConsistent()
    }

    @Test("Weights and the results of reads do not depend on where the bytes are", arguments: [false, true])
    func sameToClients(isExternal: Bool) throws {
        func observe(embeds: Bool) throws -> (weight: Int, reads: [MetadataReply]) {
            let quota = SetQuota(.bucket, "b", quota: Quota(metadataByteCountMax: 1 << 20)).change
            var harness = try ApplyHarness(coordinating: .unversioned, then: quota)
            try harness.count()
            harness.hasSafeDefaults = embeds
            for text in ["first", Self.most] { try harness.make(Sample.put("b", "k", Self.body(text, isExternal: isExternal))) }
            try harness.expectConsistent()
            let key = KeySchema.quota(of: try harness.bucket().id)
            let record = try #require(try harness.reader.record(key, in: KeySchema.system, QuotaRecord.decode))
            return (record.metadata.growth, try [true, false].map { try harness.make(Sample.read("k", withBody: $0).change) })
        }
        let (separate, embedded) = (try observe(embeds: false), try observe(embeds: true))
        #expect(separate.weight > 0 && embedded.weight == separate.weight)
        #expect(embedded.reads == separate.reads)
    }

    @Test("The digest counts embedded bytes by their hash, which the check compares with them")
    func damage() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        harness.hasSafeDefaults = true
        var other = try ApplyHarness(coordinating: .unversioned)
        other.hasSafeDefaults = true
        try harness.make(Sample.put("b", "k", Sample.inline("one")))
        try other.make(Sample.put("b", "k", Sample.inline("two")))
        #expect(harness.machine.digest != other.machine.digest)

        var record = try harness.newest()
        record.embedded = ByteBuffer(string: "two")
        let transaction = harness.store.makeTransaction()
        transaction.put(record.encode(), for: try harness.contents()[KeySchema.objects.index][0], in: KeySchema.objects)
        try harness.store.commit(transaction, durability: .buffered)
        let problems = try StateChecker.check(harness.store.makeSnapshot()).problems
        #expect(problems.count == 1 && problems[0].contains("do not match its hash"))
    }

    @Test(
        "A listing has the same bodies with or without whole objects, among old versions and both layouts",
        arguments: [BucketVersioning.unversioned, .enabled])
    func listing(versioning: BucketVersioning) throws {
        var harness = try ApplyHarness(coordinating: versioning)
        for key in 0..<12 { try harness.make(Sample.put("b", "\(key)", Sample.inline("old \(key)"))) }
        harness.hasSafeDefaults = true
        let bodies: [VersionBody] = [
            Sample.inline(""), Sample.inline("new"), Sample.inline(Self.tooMuch), Sample.external("there"), Sample.stored(1),
            Sample.external(Self.tooMuch),
        ]
        for (key, body) in bodies.enumerated() { try harness.make(Sample.put("b", "\(key + 2)", body)) }
        try harness.make(Sample.delete("b", "8"))
        try harness.make(Sample.put("secret", body: Sample.inline(Self.most), protection: Sample.encrypted))
        let (page, whole) = (try harness.list(.bodies), try harness.list(.contents).contents)
        #expect(page.bodies.count == 12 && whole.count == 12 && page.contents == [whole[11]])
        for (body, object) in zip(page.bodies, whole) {
            switch body {
            case .tooLarge: #expect(object.bytes == nil)
            case .data(let range): #expect(object.bytes == ByteBuffer(bytes: page.bodyBytes[range]) && !object.info.isExternal)
            case .description(let range):
                #expect(object.bytes == ByteBuffer(bytes: page.bodyBytes[range]) && object.info.isExternal)
            case .content(let index): #expect(page.contents[index] == object)
            }
        }
    }

    @Test("A listing reports missing bytes, and does not take a neighbour's", arguments: 0..<3)
    func missing(index: Int) throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        for key in 0..<3 { try harness.make(Sample.put("b", "\(key)")) }
        let transaction = harness.store.makeTransaction()
        transaction.delete(try harness.contents()[KeySchema.inline.index][2 * index], in: KeySchema.inline)
        try harness.store.commit(transaction, durability: .buffered)
        let error = #expect(throws: MetadataReadError.self) { try harness.list(.bodies) }
        #expect(error?.onDisk.code == .corruption)
    }
}
