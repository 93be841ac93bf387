import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import NIOCore
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

private let bucket = BucketReference(name: TestOperations.bucket, requiredOwner: nil)
private let key = ObjectKey(validated: Array("key".utf8))
private let owner = TestOperations.owner
private let etag = EntityTag(high: 0, low: 1)
private let held = ObjectLock(legalHold: .on)

private func retained(_ mode: RetentionMode, _ until: UInt64) -> ObjectLock {
    ObjectLock(retention: Retention(mode: mode, untilMilliseconds: until))
}

private func put(_ lock: ObjectLock = ObjectLock(), _ text: String = "one") -> MetadataChange {
    .putObject(
        PutObject(
            bucket: bucket, key: key, body: .inline(ByteBuffer(string: text)), etag: etag, owner: owner,
            protection: ObjectProtection(lock: lock)))
}

private func setting(_ setting: SetObjectLock.Setting) -> MetadataChange {
    .setObjectLock(SetObjectLock(bucket: bucket, key: key, setting))
}

extension RestoreBench {
    /// With object lock in the tests' bucket.
    fileprivate init(after changes: MetadataChange...) throws {
        try self.init(version: ClusterVersion(10))
        try make(.setBucketLock(SetBucketLock(bucket: bucket)))
        for change in changes { try make(change) }
    }

    @discardableResult
    fileprivate mutating func make(_ change: MetadataChange) throws -> MetadataReply {
        var proposed = MetadataOperation(opID: 1, timestamp: 1000, change: change)
        if change.storedBody?.id.isBornOutside == false { proposed.bodyHolders = ApplyBench.nodes.map(\.rawValue) }
        let result = try operation(3, proposed.encoded)
        guard case .applied(.change(let outcome))? = result else { throw UnexpectedResult(result: "not applied") }
        return try outcome.get()
    }

    fileprivate func conflict(with other: RestoreBench, passed: UInt64 = 2000) throws -> LockConflict? {
        try LockConflict.first(replacing: store.makeSnapshot(), with: other.store.makeSnapshot(), passed: passed)
    }

    fileprivate mutating func refusal(meanwhile payload: MetadataOperation.Payload) throws -> EngineError.Code? {
        let saved = try backup()
        try step(2, .begin(Self.first))
        try operation(3, MetadataOperation(opID: 1, timestamp: 1000, payload: payload).encoded)
        // A replica that restarts here knows the same.
        try check()
        return try step(2, replacement(of: saved), from: saved)?.code
    }
}

@Suite("A restore respects object lock, and pauses lifecycle")
struct RestoreControlsTests {
    @Test("The snapshot needs at least the lock that is in force")
    func locks() throws {
        let cases: [(live: ObjectLock, saved: ObjectLock, reason: LockConflict.Reason?)] = [
            (held, held, nil), (ObjectLock(), held, nil), (held, ObjectLock(), .legalHold),
            (held, retained(.compliance, .max), .legalHold), (retained(.governance, 5000), held, .retention),
            (retained(.governance, 5000), retained(.compliance, 5000), nil),
            (retained(.compliance, 5000), retained(.compliance, 5001), nil),
            (retained(.compliance, 5000), retained(.compliance, 4999), .retention),
            (retained(.compliance, 5000), retained(.governance, 9000), .retention),
            (retained(.compliance, 2001), ObjectLock(), .retention), (retained(.compliance, 2000), ObjectLock(), nil),
        ]
        for (live, saved, reason) in cases {
            let conflict = try RestoreBench(after: put(live)).conflict(with: RestoreBench(after: put(saved)))
            #expect(conflict?.reason == reason, "\(live) to \(saved)")
        }
    }

    @Test("A noncurrent version counts, and other bytes under the same id and ETag are not that version")
    func identity() throws {
        let live = try RestoreBench(after: put(held), put())
        #expect(try live.conflict(with: RestoreBench(after: put(held))) == nil)
        for saved in [try RestoreBench(), try RestoreBench(after: put(held, "two"))] {
            let conflict = try #require(try live.conflict(with: saved))
            #expect(conflict.reason == .missing && conflict.bucket == bucket.name && conflict.key == key)
        }
    }

    @Test("A version is the same after a move has replaced its shared body, but not with another cluster's body")
    func movedBody() throws {
        func bench(origin: UInt64) throws -> RestoreBench {
            var bench = try RestoreBench(version: .sharedCopies)
            try bench.make(.setBucketLock(SetBucketLock(bucket: bucket)))
            try bench.make(CountExternalBodies().change)
            let body = StoredBody(id: BodyID(origin: origin, sequence: 1), length: 1 << 20)
            let put = PutObject(
                bucket: bucket, key: key, body: .stored(body, holders: []), etag: etag, owner: owner,
                protection: ObjectProtection(lock: held))
            guard case .put(let made) = try bench.make(put.change) else {
                throw RestoreBench.UnexpectedResult(result: "not put")
            }
            let source = SharedSource(bucket: bucket.name, key: key, versionID: made.versionID, revision: made.revision)
            try bench.make(ShareObject(source, bucket: bucket, key: key, owner: owner).change)
            return bench
        }
        var live = try bench(origin: 1)
        let store = OutsideID(high: 1, low: 1)
        try live.make(.outside(.register(store: "far", id: store, lineage: store)))
        try live.make(.outside(.place(bucket: bucket.name, .store("far"), move: true)))
        var reader: MetadataReader<InMemoryStore.Snapshot> { MetadataReader(live.store.makeSnapshot(), tier: .all) }
        while try reader.outsideState()?.jobCount != 0 { try live.make(.outside(.advanceJob(bucket: bucket.name))) }
        let (moves, state) = (try reader.moves(after: nil, countMax: 9), try reader.outsideState())
        #expect(moves.count == 2)
        for (number, move) in moves.enumerated() {
            let new = StoredBody(id: BodyID(origin: 7, sequence: UInt64(number + 1)).bornOutside, length: move.body.length)
            try live.make(
                .outside(.reserve(new.id, store: "far", lineage: try #require(state).lineage, nonce: 1, forMove: false)))
            try live.make(ReplaceBody(move.body.id, of: try #require(move.user), by: new).change)
        }
        #expect(try live.conflict(with: bench(origin: 1)) == nil)
        #expect(try live.conflict(with: bench(origin: 2))?.reason == .missing)
    }

    @Test("A change of access that the file does not respect refuses the replacement, and the preparation goes on")
    func access() throws {
        let revocation = ChangeAccess(expected: nil, changes: [AccessChange(key: "key/A", value: [1])])
        let cases: [(MetadataChange, ClusterVersion, EngineError.Code?)] = [
            (.changeAccess(revocation), .safeDefaults, .accessChanged), (.changeAccess(revocation), .oldestServed, nil),
            (.setBucketDocument(SetBucketDocument(bucket: bucket, kind: .policy, bytes: [1])), .safeDefaults, .accessChanged),
            (.setBucketDocument(SetBucketDocument(bucket: bucket, kind: .cors, bytes: [1])), .safeDefaults, nil),
        ]
        for (change, version, code) in cases {
            var bench = try RestoreBench(version: version)
            let saved = try bench.backup()
            try bench.step(2, .begin(RestoreBench.first))
            guard case .replace(var replacement) = bench.replacement(of: saved) else { return }
            replacement.accessIndex = bench.machine.appliedIndex
            try bench.make(change)
            try bench.check()
            #expect(try bench.step(2, .replace(replacement), from: saved)?.code == code)
            guard code != nil else { continue }
            replacement.accessIndex = bench.machine.appliedIndex
            #expect(try bench.step(2, .replace(replacement), from: saved) == nil)
        }
    }

    @Test("A lock that is set during the preparation ends the restore, and other writes do not")
    func meanwhile() throws {
        let absent = MetadataChange.setBucketLock(SetBucketLock(bucket: BucketReference(name: "absent", requiredOwner: nil)))
        let byDefault = MetadataChange.setBucketLock(
            SetBucketLock(bucket: bucket, defaultRetention: DefaultRetention(mode: .governance, count: 1)))
        let rename = MetadataChange.renameObject(
            RenameObject(bucket: bucket, source: key, destination: ObjectKey(validated: [0x61]), owner: owner))
        let cases: [(MetadataOperation.Payload, EngineError.Code?)] = [
            (.change(put()), nil), (.change(rename), nil), (.change(setting(.legalHold(isOn: false))), nil),
            (.transaction([put(held), absent]), nil), (.change(put(held)), .objectLocked),
            (.change(setting(.legalHold(isOn: true))), .objectLocked),
            (.change(setting(.retention(retained(.governance, 5000).retention))), .objectLocked),
            (.transaction([put(held), put()]), .objectLocked), (.batchOps([byDefault, put()]), .objectLocked),
            (.batchOps([byDefault, rename]), .objectLocked),
        ]
        for (payload, code) in cases {
            var bench = try RestoreBench(after: put())
            #expect(try bench.refusal(meanwhile: payload) == code, "\(payload)")
            // The next attempt starts afresh.
            try bench.step(2, .cancel(RestoreBench.first))
            try bench.restore(try bench.backup(), RestoreBench.second)
        }
    }

    @Test("So does the completion of an earlier upload that has a lock")
    func completion() throws {
        var bench = try RestoreBench(after: put())
        let request = CreateMultipartUpload(
            bucket: bucket, key: key, attributes: StoredAttributes(), owner: owner, protection: ObjectProtection(lock: held))
        guard case .uploadCreated(let id) = try bench.make(.createMultipartUpload(request)) else {
            throw RestoreBench.UnexpectedResult(result: "no upload")
        }
        let upload = MultipartUploadReference(bucket: bucket, key: key, uploadID: id)
        try bench.make(
            .putPart(PutPart(upload: upload, number: 1, body: .inline(ByteBuffer(string: "one")), etag: etag, checksum: nil)))
        let completion = CompleteMultipartUpload(
            upload: upload, parts: [CompletedPart(number: 1, etag: .tag(etag), checksum: nil)])
        #expect(try bench.refusal(meanwhile: .change(.completeMultipartUpload(completion))) == .objectLocked)
    }

    @Test(
        "Restored rules are paused, a pause stays, and the time mark is not restored", arguments: [false, true], [false, true])
    func lifecycle(hasRules: Bool, wasPaused: Bool) throws {
        var bench = try RestoreBench(after: .markTime(MarkTime(TimeMark(milliseconds: 10))))
        let rules = LifecycleConfiguration(rules: [LifecycleRule(id: "all", expirationDays: 1)]).encode()
        if hasRules { try bench.make(.setBucketDocument(SetBucketDocument(bucket: bucket, kind: .lifecycle, bytes: rules))) }
        let backup = try bench.backup()
        try bench.make(.pauseLifecycle(PauseLifecycle(wasPaused)))
        try bench.make(.markTime(MarkTime(TimeMark(milliseconds: 900))))
        try bench.restore(backup)
        try bench.check()
        let reader = MetadataReader(bench.store.makeSnapshot(), tier: .all)
        #expect(try reader.lifecycleState().isPaused == (hasRules || wasPaused))
        #expect(try reader.timeMark()?.milliseconds == 900)
    }

    @Test("The last good backup is the one with the most of the log, despite wrong clocks, late notes and a restore")
    func lastBackup() throws {
        func backup(_ index: UInt64, at time: UInt64) -> LastBackup {
            LastBackup(id: "\(index)", createdMilliseconds: time, index: index, byteCount: 1, isDifferential: false)
        }
        var bench = try RestoreBench(version: .oldestServed)
        try bench.make(.noteBackup(NoteBackup(backup(1, at: 9_000))))
        let file = try bench.backup()
        try bench.make(.noteBackup(NoteBackup(backup(3, at: 5_000))))
        try bench.make(.noteBackup(NoteBackup(backup(2, at: 7_000))))
        try bench.restore(file)
        try bench.check()
        let last = try MetadataReader(bench.store.makeSnapshot(), tier: .all).lastBackup()
        #expect(last == backup(3, at: 5_000))
        #expect(last?.ageSeconds(at: 8_000) == 3)
        #expect(last?.ageSeconds(at: 1_000) == 4)
    }
}
