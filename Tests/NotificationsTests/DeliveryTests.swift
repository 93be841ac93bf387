import Engines
import FeedDelivery
import Foundation
import Logging
import MetadataState
import NIOCore
import Notifications
import S3API
import Synchronization
import Testing
import TextFormats

@Suite("A target hears of every change")
struct DeliveryTests {
    /// Keeps the names of keys, and takes nothing while it fails.
    private final class Target: EventTarget {
        struct State {
            var keys: [String] = []
            var isFailing = false
            var failureCount = 0
        }

        let arn = "arn:rustfs:sqs:here:target:webhook"
        let name = "target"
        let limits = DeliveryLimits(batchSize: 1, concurrency: 4, timeout: .seconds(10))
        let state = Mutex(State())

        func take(_ message: [UInt8]) async throws(DeliveryProblem) {
            let document = try? JSONSerialization.jsonObject(with: Data(message)) as? [String: [[String: Any]]]
            let keys = (document?["Records"] ?? []).compactMap { record in
                ((record["s3"] as? [String: Any])?["object"] as? [String: Any])?["key"] as? String
            }
            let isTaken = state.withLock { state in
                if state.isFailing { state.failureCount += 1 } else { state.keys += keys }
                return !state.isFailing
            }
            if !isTaken { throw DeliveryProblem("it fails") }
        }

        func wait(for condition: @Sendable (State) -> Bool) async throws {
            let deadline = ContinuousClock.now + .seconds(60)
            while !state.withLock({ condition($0) }) {
                try #require(ContinuousClock.now < deadline, "nothing comes: \(state.withLock { $0.keys })")
                try await Task.sleep(for: .milliseconds(5))
            }
        }
    }

    private static let bucket = BucketReference(name: "b", requiredOwner: nil)
    private static let owner = Owner(canonicalID: "owner", displayName: "")
    private static let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    private func put(_ keys: [String], _ engine: LocalEngine) async throws {
        for key in keys {
            _ = try await engine.write(
                PutObject(
                    bucket: Self.bucket, key: ObjectKey(validated: Array(key.utf8)), body: .inline(ByteBuffer()),
                    etag: EntityTag(high: 0, low: 0), owner: Self.owner))
        }
    }

    /// Makes the bucket with a rule for all new objects.
    private func makeBucket(_ engine: LocalEngine) async throws {
        try await engine.write(CreateBucket(name: "b", owner: Self.owner, location: ""))
        try await put(["before"], engine)
        let feed = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0))
        let queue = XMLElement(
            name: "QueueConfiguration",
            children: [
                XMLElement(name: "Id", text: "r"), XMLElement(name: "Queue", text: "arn:rustfs:sqs:earlier:target:webhook"),
                XMLElement(name: "Event", text: "s3:ObjectCreated:*"),
            ])
        var configuration = try NotificationConfiguration(XMLElement(name: "", children: [queue]))
        configuration.rules[0].start = .init(history: feed.history, index: feed.end.index)
        try await engine.write(
            SetBucketDocument(bucket: Self.bucket, kind: .notification, bytes: configuration.stored))
    }

    private func withEngine(in directory: URL, _ body: (LocalEngine) async throws -> Void) async throws {
        var configuration = LocalEngineConfiguration(
            keyValuePath: directory.path + "/kv", objectDataPath: directory.path + "/mx", logger: Self.logger)
        configuration.reservedByteCount = 0
        let engine = try LocalEngine(configuration)
        do { try await body(engine) } catch {
            await engine.close()
            throw error
        }
        await engine.close()
    }

    private func withNotifier(
        _ engine: LocalEngine, _ target: Target, _ figures: DeliveryFigures = DeliveryFigures(),
        _ body: () async throws -> Void
    ) async throws {
        let notifier = Notifier(engine: engine, region: "", figures: figures, logger: Self.logger)
        let workers = engine.workers.start([notifier.worker(for: target)])
        try await body()
        await workers.stop()
    }

    private func withDirectory(_ body: (URL) async throws -> Void) async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "notifications-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        do { try await body(directory) } catch {
            try? FileManager.default.removeItem(at: directory)
            throw error
        }
        try FileManager.default.removeItem(at: directory)
    }

    @Test("One that fails gets the rest later, and after a restart it goes on where it was")
    func failure() async throws {
        let keys = (0..<250).map(String.init)
        try await withDirectory { directory in
            let target = Target()
            try await withEngine(in: directory) { engine in
                try await makeBucket(engine)
                try await withNotifier(engine, target) {
                    try await put(Array(keys[..<10]), engine)
                    try await target.wait { $0.keys.count == 10 }
                    target.state.withLock { $0.isFailing = true }
                    try await put(Array(keys[10...]), engine)
                    try await target.wait { $0.failureCount >= 2 }
                }
            }
            target.state.withLock { $0.isFailing = false }
            try await withEngine(in: directory) { engine in
                try await withNotifier(engine, target) { try await target.wait { Set($0.keys).count >= keys.count } }
            }
            #expect(target.state.withLock { $0.keys.sorted() } == keys.sorted())
        }
    }

    @Test(
        "Copies of documents stay intact while others come and go, and a full disk costs a modest account nothing",
        arguments: [false, true])
    func copies(isDiskFull: Bool) async throws {
        try await withDirectory { directory in
            let copies = BucketCopies(directory: directory.path, reservedByteCount: isDiskFull ? .max : 0, logger: Self.logger)
            let info = BucketInfo(name: "b", createdMilliseconds: 0, owner: Self.owner, versioning: .enabled, location: "")
            var kept: [Int: (BucketCopy, BucketDocuments)] = [:]
            for number in 0...200 {
                var documents = BucketDocuments()
                documents[.notification] = [UInt8](repeating: UInt8(number), count: 60_000 + number % 7 * 500)
                kept[number % 50] = (
                    await copies.copy(info, with: documents, for: number == 200 ? "modest" : "large"), documents
                )
            }
            var missing: [Int] = []
            for (place, (bucket, documents)) in kept {
                if let found = await bucket.documents() { #expect(found == documents) } else { missing.append(place) }
            }
            #expect(missing.isEmpty != isDiskFull)
            #expect(!missing.contains(0))
            let files = try FileManager.default.contentsOfDirectory(atPath: directory.path)
            #expect(files.isEmpty)
        }
    }

    @Test("Changes that are gone are noticed, and it goes on behind them")
    func gap() async throws {
        try await withDirectory { directory in
            try await withEngine(in: directory) { engine in
                let (target, figures) = (Target(), DeliveryFigures())
                try await makeBucket(engine)
                target.state.withLock { $0.isFailing = true }
                try await withNotifier(engine, target, figures) {
                    try await put(["lost", "kept", "new"], engine)
                    try await target.wait { $0.failureCount >= 1 }
                    try await target.wait { _ in figures.all.first?.figures.waitingSince != nil }
                    let changes = try await engine.listChanges(ListChanges(after: nil)).changes
                    _ = try await engine.commit([.trimChanges(changes[changes.count - 2].position)])
                    try await target.wait { _ in figures.all.first?.figures.gapCount == 1 }
                    target.state.withLock { $0.isFailing = false }
                    try await target.wait { $0.keys.count == 2 }
                }
                #expect(target.state.withLock { $0.keys.sorted() } == ["kept", "new"])
                #expect(figures.all.first?.figures.gapCount == 1)
            }
        }
    }
}
