import Foundation
import InMemoryStorage
import KeyValueStore
import MetadataState
import NIOCore
import RandomTestKit
import Testing

@Suite struct CoordinationRunTests {
    @Test(
        "Across an upgrade and its census, exactly the unused descriptions are released, on any replica",
        arguments: UInt64(1)...3, [false, true])
    func random(seed: UInt64, embeds: Bool) throws {
        var run = try Run(seed: seed)
        // These lie between the keys of the run, so that each step of the census passes some of those.
        for key in ["1", "3"] {
            try run.commit(.batchOps((0..<1000).map { Sample.put("b", "\(key)-\($0)", Sample.inline("")) }))
        }
        for _ in 0..<40 { try run.play() }
        let upgradeIndex = run.harness.index + 1
        (run.harness.coordinates, run.known) = (true, try run.used())
        run.harness.hasSafeDefaults = embeds
        for _ in 0..<2 {
            for _ in 0..<60 { try run.play() }
            #expect(try run.harness.released() == [])
            if seed == 1 { try run.harness.expectConsistent() }
            try run.commit(.change(CountExternalBodies().change))
        }
        for _ in 0..<200 {
            try #require(try run.harness.released().sorted() == run.known.subtracting(run.used()).sorted())
            try run.play()
        }
        try run.harness.expectConsistent()
        #expect(try run.digestInRocksDB(coordinatingFrom: upgradeIndex) == run.harness.machine.digest)
    }
}

private struct Run {
    private static let keys = (0..<6).map { "\($0)" }

    var harness: ApplyHarness
    /// The descriptions that were in use, and have not been acknowledged since.
    var known: Set<String> = []
    private var random: SplitMix64
    private let isVersioned: Bool
    private var log: [MetadataOperation.Payload] = []
    private var lease: LeaseReference?
    private var upload: MultipartUploadReference?
    private var parts: [UInt16: String] = [:]

    init(seed: UInt64) throws {
        (harness, random, isVersioned) = (try ApplyHarness(), SplitMix64(seed: seed), seed > 1)
        try commit(.change(Sample.createBucket("b")))
    }

    @discardableResult
    mutating func commit(_ payload: MetadataOperation.Payload) throws -> MetadataReply? {
        log.append(payload)
        let result = try harness.commit([payload])[0].results[0]
        return try? result.get()
    }

    mutating func play() throws {
        let description = "\(log.count / 8 + random.below(6))"
        let (change, queue) = (try change(Sample.external(description)), try harness.queue())
        guard let reply = try commit(random.chance(1, in: 8) ? .transaction([change, Sample.refused]) : .change(change)) else {
            return
        }
        switch (change, reply) {
        case (.grantLease, .number(let id)): lease = LeaseReference(id, account: "", holder: "")
        case (.revokeLease, _): lease = nil
        case (.createMultipartUpload(let request), .uploadCreated(let id)): upload = Sample.upload("b", "\(request.key)", id)
        case (.putPart(let request), _): parts[request.number] = description
        case (.completeMultipartUpload, _), (.abortMultipartUpload, _): (upload, parts) = (nil, [:])
        case (.acknowledgeReleased(let request), _):
            for body in queue where request.ids.contains(body.id) {
                known.remove(String(decoding: body.description, as: UTF8.self))
            }
        default: break
        }
        known.formUnion(try used())
    }

    private mutating func change(_ body: VersionBody) throws -> MetadataChange {
        let key = random.pick(Self.keys)
        switch random.below(20) {
        case 0: return Sample.delete("b", key)
        case 1...4: return Sample.delete("b", key, random.pick(try harness.ids(key) + [.null]))
        case 5, 6: return Sample.rename(key, to: random.pick(Self.keys))
        case 7: return isVersioned ? Sample.versioning("b", random.pick([.enabled, .suspended])) : Sample.put("b", key)
        case 8: return lease.map { RevokeLease(lease: $0).change } ?? Sample.grant.change
        case 9:
            let ids = try harness.queue().map(\.id).filter { _ in random.chance(1, in: 2) }
            return AcknowledgeReleased(bucket: Sample.bucket, ids: ids).change
        case 10...14:
            guard let upload else { return Sample.createUpload("b", key) }
            if random.chance(2, in: 3) { return Sample.part(upload, random.pick([1, 2, 3]), body) }
            let completion = Sample.complete(upload, Array(parts.keys.sorted().prefix(2)), conditions: .init(lease: lease))
            return random.chance(1, in: 4) ? .abortMultipartUpload(upload) : completion
        default: return Sample.put(key, lease: random.pick([lease, nil]), body)
        }
    }

    /// As a client would find them, without the stored counts.
    func used() throws -> Set<String> {
        var used = Set(parts.values)
        for key in Self.keys {
            for version in try harness.versions(of: key, in: "b") where version.record.flags.contains(.isExternal) {
                let object = try harness.object(key, version.id)
                if object.info.parts.isEmpty, let bytes = object.bytes { used.insert(String(buffer: bytes)) }
                for part in try object.info.partDescriptions(in: object.bytes) {
                    used.insert(String(decoding: part, as: UTF8.self))
                }
            }
        }
        return used
    }

    /// Of a replica that decodes the same log, applies it in larger batches, and restarts after each.
    mutating func digestInRocksDB(coordinatingFrom upgradeIndex: UInt64) throws -> StateDigest {
        let path = FileManager.default.temporaryDirectory.appending(path: "coordination-\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        let store = try RocksDBStore(path: path, families: KeySchema.families)
        defer { store.close() }
        while true {
            var (machine, effects) = (try MetadataStateMachine(loading: store.makeSnapshot()), ApplyEffects())
            if machine.appliedIndex == log.count { return machine.digest }
            let transaction = store.makeTransaction()
            if !machine.hasChangeHistory { machine.beginChangeHistory(from: 1, in: transaction) }
            for payload in log.dropFirst(Int(machine.appliedIndex)).prefix(1 + random.below(40)) {
                let index = machine.appliedIndex + 1
                let bytes = MetadataOperation(opID: index, timestamp: 1_000, payload: payload).encoded
                machine.rules.startsCoordination = index >= upgradeIndex
                machine.rules.hasSafeDefaults = index >= upgradeIndex && harness.hasSafeDefaults
                _ = try machine.apply(MetadataOperation(decoding: bytes.span), at: index, in: transaction, effects: &effects)
            }
            machine.finishBatch(in: transaction)
            try store.commit(transaction, durability: .buffered)
        }
    }
}
