import Fairness
import Logging
import Maintenance
import MetadataState
import Metrics
import NIOCore
import Synchronization

/// A configured store, with its health, its figures and its share of the memory.
final class WatchedStore: OutsideStore {
    private struct State {
        var figures: OutsideFigures.Store
        /// The id whose marker the last look found.
        var verifiedID: OutsideID?
        var markerProblem: String?
        /// The stamp that the last look found.
        var verifiedStamp: StoreStamp?
        var stampProblem: String?
        /// Only a successful put ends it, because a full store still answers reads.
        var writeProblem: String?
        /// The size that this put must have: a store that is nearly full still takes small objects.
        var refusedByteCount = 0
        var otherProblem: String?
        /// A setting of the bucket that would defeat us, as of `bucketCheckedAt`.
        var bucketProblem: EngineError?
        var bucketCheckedAt: ContinuousClock.Instant?
    }

    private enum Operation: String { case put, get, list, delete }

    private final class Stream: OutsideStream {
        let base: any OutsideStream
        let store: WatchedStore

        init(_ base: any OutsideStream, of store: WatchedStore) { (self.base, self.store) = (base, store) }

        func next() async throws(OutsideStoreError) -> ByteBuffer? {
            do throws(OutsideStoreError) {
                let piece = try await base.next()
                store.state.withLock { $0.figures.readByteCount += UInt64(piece?.readableBytes ?? 0) }
                return piece
            } catch {
                store.note(error, of: .get)
                throw error
            }
        }
    }

    /// Always the same, so that crashes leave at most one object behind.
    private static let spaceKey = "check/space"

    let name: String
    /// The id that the store gets if this process is the one to register it.
    let proposedID = OutsideID.random()
    let uploads: BytePool
    /// For GETs that stay open while their clients take their time. Beyond it, each read is a GET of its own.
    let downloads = MemoryShare(of: BytePool(byteCountMax: 128 * BlockStream.bufferedByteCount, isStrict: true))
    let unnotedClaims = Mutex<[OutsideClaim]>([])
    let introduction = Mutex(StoreIntroduction())
    private let client: any OutsideStore
    private let logger: Logger
    private let state: Mutex<State>
    /// The allocator returns buffers as large as a segment to the kernel at once, so a new one costs 2,048 page faults.
    private let spareBuffers = Mutex<[ByteBuffer]>([])

    init(_ store: OutsideSettings.Store, uploadByteCount: Int, logger: Logger) {
        (name, client, self.logger) = (store.name, store.client, logger)
        uploads = BytePool(byteCountMax: uploadByteCount, isStrict: true)
        state = Mutex(State(figures: OutsideFigures.Store(name: store.name)))
    }

    var figures: OutsideFigures.Store { state.withLock { $0.figures } }
    var refusedByteCount: Int { state.withLock { $0.refusedByteCount } }
    var location: String { client.location }

    func makeBuffer(byteCount: Int) -> ByteBuffer {
        guard byteCount >= OutsideSegments.contentByteCount, var spare = spareBuffers.withLock({ $0.popLast() }) else {
            return ByteBufferAllocator().buffer(capacity: byteCount)
        }
        spare.clear()
        return spare
    }

    /// Keeps at most two, which is enough while segments end about as often as they begin.
    func recycle(_ buffer: ByteBuffer) {
        guard buffer.capacity > OutsideSegments.contentByteCount else { return }
        spareBuffers.withLock { if $0.count < 2 { $0.append(buffer) } }
    }

    // MARK: Health

    /// A failing store is always asked, so that an upload is refused before its client sends the body.
    func verify(_ id: OutsideID, afresh: Bool) async throws(EngineError) {
        if !afresh, state.withLock({ $0.verifiedID == id && $0.figures.problem == nil }) { return }
        let exists = try await OutsideMarker.exists(id, in: self, named: name)
        let absence = exists ? nil : OutsideMarker.absence(id, in: self, named: name)
        update { ($0.verifiedID, $0.markerProblem) = (exists ? id : nil, absence?.detail) }
        if let absence { throw absence }
    }

    func verify(_ stamp: StoreStamp?, of lineage: OutsideID, afresh: Bool) async throws(EngineError) {
        if !afresh, state.withLock({ $0.verifiedStamp == stamp && $0.stampProblem == nil }) { return }
        guard let stamp, try await !stamp.isShown(in: lineage).run(in: self, named: name) else {
            return update { ($0.verifiedStamp, $0.stampProblem) = (stamp, nil) }
        }
        let error = EngineError(
            store: name, "is an outdated copy of the cluster's bucket",
            "\(stamp.key(in: lineage)) is missing from \(location). Each copy may have bodies that the other lacks. Point all nodes at one, copy the rest there, and scrub. If the other is lost, run `rustfs-admin store confirm-bucket \(name)`"
        )
        update { $0.stampProblem = error.detail }
        throw error
    }

    /// Only new bodies are refused, so that the old ones can still be read and moved away.
    /// - Parameter ageMax: an older verdict is renewed first. Without it, the last one stands while the settings cannot be read.
    func requireSuitableBucket(ageMax: Duration? = nil) async throws(EngineError) {
        let age = state.withLock { $0.bucketCheckedAt?.duration(to: .now) }
        if age.map({ $0 > ageMax ?? $0 }) ?? true { try await updateBucketProblem() }
        if let problem = state.withLock({ $0.bucketProblem }) { throw problem }
    }

    func check() async -> OutsideStoreCheck {
        let check = await OutsideStoreCheck(client)
        if let bucket = check.bucket { adopt(bucket.findings, askedAt: bucket.askedAt) }
        return check
    }

    private func updateBucketProblem() async throws(EngineError) {
        let start = ContinuousClock.now
        let findings: [OutsideStoreCheck.Finding]
        do throws(OutsideStoreError) { findings = try await client.checkBucket() } catch {
            note(error, of: .get)
            throw EngineError(error, store: name)
        }
        adopt(findings, askedAt: start)
    }

    private func adopt(_ findings: [OutsideStoreCheck.Finding], askedAt start: ContinuousClock.Instant) {
        let warnings = findings.filter { $0.outcome == .warning }.map { "\($0.name): \($0.detail)" }
        let reasons = findings.filter { $0.outcome == .failed }.map { "\($0.name): \($0.detail)" }.joined(separator: "; ")
        update { state in
            // A slow answer must not undo a newer verdict.
            if let newest = state.bucketCheckedAt, newest > start { return }
            state.figures.warnings = warnings
            state.bucketProblem = reasons.isEmpty ? nil : EngineError(store: name, "has an unsuitable bucket", reasons)
            state.bucketCheckedAt = start
        }
    }

    /// Brings the health up to date. `id` is nil for a store that is not registered, which only has to answer.
    func probe(_ id: OutsideID?, _ lineages: OutsideLineages?, checkingBucketEvery period: Duration) async {
        if let id, let lineages {
            do throws(EngineError) {
                try await verify(id, afresh: true)
                try await verify(lineages[store: name].stamp, of: lineages.own, afresh: false)
            } catch { return }
            let age = state.withLock { $0.bucketProblem == nil ? $0.bucketCheckedAt?.duration(to: .now) : nil }
            if age ?? period >= period { try? await updateBucketProblem() }
        } else {
            guard (try? await OutsideMarker.read(proposedID, in: self, named: name)) != nil else { return }
            if state.withLock({ $0.bucketProblem != nil }) { try? await updateBucketProblem() }
        }
        guard state.withLock({ $0.writeProblem != nil }) else { return }
        if refusedByteCount == 0 {
            try? await OutsideMarker.put(id ?? proposedID, in: self, named: name)
        } else if (try? await put(Self.spaceKey, ByteBuffer(repeating: 0, count: refusedByteCount))) != nil {
            _ = try? await delete([Self.spaceKey])
        }
    }

    func noteCorruption(_ error: EngineError) {
        let count = state.withLock { state in
            state.figures.corruptionCount += 1
            return state.figures.corruptionCount
        }
        // Clients that retry must not flood the log.
        guard count <= 100 || count.isMultiple(of: 1000) else { return }
        logger.error("A segment in an outside store is missing or damaged", metadata: ["error": "\(error.detail)"])
    }

    /// - Parameter error: nil for a success.
    private func note(_ error: OutsideStoreError?, of operation: Operation, byteCount: Int = 0) {
        if error != nil, Task.isCancelled { return }
        let problem = error.flatMap { $0.kind == .missing ? nil : EngineError($0, store: name).detail }
        update { state in
            if problem != nil { state.figures.failureCount += 1 }
            if operation != .put {
                state.otherProblem = problem
            } else if let error {
                state.writeProblem = problem
                // Not every store says so when it is full.
                if error.kind == .full || error.kind == .failed {
                    state.refusedByteCount = max(state.refusedByteCount, byteCount)
                }
            } else if byteCount >= state.refusedByteCount {
                state.writeProblem = nil
                state.refusedByteCount = 0
            }
        }
    }

    private func update(_ change: (inout State) -> Void) {
        let (old, new) = state.withLock { state in
            change(&state)
            let wrongBucket = state.markerProblem ?? state.stampProblem
            let problem = state.otherProblem ?? wrongBucket ?? state.bucketProblem?.detail ?? state.writeProblem
            return (exchange(&state.figures.problem, with: problem), problem)
        }
        if old == nil, let new {
            logger.warning("An outside store is failing", metadata: ["store": "\(name)", "error": "\(new)"])
        }
        if old != nil, new == nil { logger.info("An outside store works again", metadata: ["store": "\(name)"]) }
    }

    // MARK: Requests

    func put(_ key: String, _ bytes: ByteBuffer) async throws(OutsideStoreError) {
        try await measure(.put, byteCount: bytes.readableBytes) { () async throws(OutsideStoreError) in
            try await client.put(key, bytes)
        }
        state.withLock { $0.figures.writtenByteCount += UInt64(bytes.readableBytes) }
    }

    func get(_ key: String, range: Range<UInt64>?) async throws(OutsideStoreError) -> any OutsideStream {
        try await measure(.get) { () async throws(OutsideStoreError) -> Stream in
            Stream(try await client.get(key, range: range), of: self)
        }
    }

    func list(prefix: String, after key: String?) async throws(OutsideStoreError) -> OutsidePage {
        try await measure(.list) { () async throws(OutsideStoreError) in try await client.list(prefix: prefix, after: key) }
    }

    func delete(_ keys: [String]) async throws(OutsideStoreError) -> Set<String> {
        try await measure(.delete) { () async throws(OutsideStoreError) in try await client.delete(keys) }
    }

    func deleteOnce(_ keys: [String]) async throws(OutsideStoreError) -> Set<String> {
        try await measure(.delete) { () async throws(OutsideStoreError) in try await client.deleteOnce(keys) }
    }

    private func measure<Value>(
        _ operation: Operation, byteCount: Int = 0, _ request: () async throws(OutsideStoreError) -> Value
    ) async throws(OutsideStoreError) -> Value {
        let start = NIODeadline.now()
        defer { state.withLock { $0.figures.requestCount += 1 } }
        let value: Value
        do throws(OutsideStoreError) { value = try await request() } catch {
            note(error, of: operation, byteCount: byteCount)
            throw error
        }
        note(nil, of: operation, byteCount: byteCount)
        let nanoseconds = (NIODeadline.now() - start).nanoseconds
        let labels = [("store", name), ("operation", operation.rawValue)]
        Timer(label: "rustfs_metadata_outside_request_duration_seconds", dimensions: labels).recordNanoseconds(nanoseconds)
        if operation == .get {
            let latest = Double(nanoseconds) / 1e6
            state.withLock { $0.figures.latencyMilliseconds = 0.8 * ($0.figures.latencyMilliseconds ?? latest) + 0.2 * latest }
        }
        return value
    }
}
