import ArgumentParser
import Glibc
import Logging
import RustFSMetadata

/// Times the Swift library's calls on objects, one at a time, through a follower among three engines in this process.
@main
struct LibraryCalls: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "library-calls", abstract: "Times the calls of the Swift library, with small and large inputs.")

    @Argument(help: "An empty directory for the data.") var directory: String
    @Option(help: "How long each input is measured.") var seconds = 0.5

    func run() async throws {
        var engines: [ReplicatedMetadataEngine] = []
        for id in 1...3 as ClosedRange<UInt64> {
            let nodes = (engines.map(\.address) + ["127.0.0.1:0"]).enumerated().map {
                ClusterConfiguration.Node(id: UInt64($0.offset + 1), address: $0.element)
            }
            var cluster = ClusterConfiguration(nodeID: id, nodes: nodes, security: .secrets(["known to these three only"]))
            cluster.joins = id > 1
            var configuration = EngineConfiguration(directory: "\(directory)/node-\(id)", cluster: cluster)
            configuration.logger.logLevel = .error
            let engine = try await ReplicatedMetadataEngine(configuration)
            engines.append(engine)
            if id == 1 { try await engine.waitUntilReady() } else { try await engines[0].addNode(id, address: engine.address) }
        }
        try await engines[1].createBucket("bench")
        print("Median µs\tCPU µs\tCall")
        try await timeObjects(on: engines[1])
        try await timeListings(on: engines[1])
        try await timeCoordination(on: engines[1])
        for engine in engines { await engine.close() }
    }

    private func timeObjects(on engine: some MetadataEngine) async throws {
        for byteCount in [100, 3000, 90_000, 5_000_000] {
            let body = randomBody(byteCount: byteCount)
            try await time("putObject, \(byteCount) bytes") { try await engine.putObject("key", in: "bench", body) }
            try await time("getObject, \(byteCount) bytes") { _ = try await engine.getObject("key", in: "bench") }
        }
        try await time("getObjectReader, 4 KiB of the last") {
            _ = try await engine.getObjectReader("key", in: "bench").read(at: 3_000_000, byteCountMax: 4096)
        }
        try await time("headObject") { _ = try await engine.headObject("key", in: "bench") }
        try await time("headObject, eventual") { _ = try await engine.headObject("key", in: "bench", consistency: .eventual) }
        try await time("setObjectTags") { try await engine.setObjectTags(["a": randomKey()], of: "key", in: "bench") }
        try await time("putObject and deleteObject") {
            try await engine.putObject("key", in: "bench", .bytes([]))
            try await engine.deleteObject("key", in: "bench")
        }
        try await time("getBucketUsage") { _ = try await engine.getBucketUsage("bench") }
        try await time("createBucket and deleteBucket") {
            try await engine.createBucket("other")
            try await engine.deleteBucket("other")
        }
    }

    private func timeListings(on engine: some MetadataEngine) async throws {
        let start = try await engine.changePosition()
        let body = randomBody(byteCount: 300)
        func commit(_ count: Int) async throws {
            var transaction = Transaction()
            for _ in 0..<count { transaction.put("listed/\(randomKey())", in: "bench", body) }
            try await engine.commit(transaction)
        }
        for _ in 0..<10 { try await commit(100) }
        for count in [3, 100] { try await time("commit, \(count) puts") { try await commit(count) } }
        for withBodies in [false, true] {
            let suffix = withBodies ? ", with bodies" : ""
            for count in [7, 1000] {
                try await time("listObjects, \(count) keys\(suffix)") {
                    _ = try await engine.listObjects(in: "bench", countMax: count, withBodies: withBodies)
                }
            }
            try await time("listChanges, a full page\(suffix)") {
                _ = try await engine.listChanges(after: start, withBodies: withBodies)
            }
        }
        let keys = try await engine.listObjects(in: "bench", countMax: 30).objects.map(\.key)
        try await time("commitAndRead, \(keys.count) gets") {
            var transaction = Transaction()
            for key in keys { transaction.get(key, in: "bench") }
            _ = try await engine.commitAndRead(transaction)
        }
    }

    private func timeCoordination(on engine: some MetadataEngine) async throws {
        try await time("grantLease and revokeLease") {
            try await engine.revokeLease(try await engine.grantLease(timeToLive: .seconds(60)))
        }
        let lease = try await engine.grantLease(timeToLive: .seconds(600))
        try await time("keepAlive") { try await engine.keepAlive(lease) }
        let lock = Lock("lock", in: "bench", on: engine)
        try await time("Lock.acquire and release") { try await lock.acquire(lease: lease).release() }
        var changes = engine.watch(after: try await engine.changePosition(), prefix: "watched").makeAsyncIterator()
        try await time("putObject, until watch has it") {
            try await engine.putObject("watched", in: "bench", .bytes([]))
            _ = try await changes.next()
        }
    }

    private func time(_ name: String, _ call: () async throws -> Void) async throws {
        let (end, ticks) = (ContinuousClock.now + .seconds(seconds), clock())
        var durations: [Duration] = []
        repeat { durations.append(try await ContinuousClock().measure(call)) } while ContinuousClock.now < end
        let median = durations.sorted()[durations.count / 2]
        // POSIX fixes a tick at one microsecond.
        print("\(Int(median / .microseconds(1)))\t\t\((clock() - ticks) / durations.count)\t\(name)")
    }

    private func randomKey() -> String { String(UInt64.random(in: .min ... .max), radix: 16) }

    private func randomBody(byteCount: Int) -> ObjectBody { .bytes((0..<byteCount).map { _ in .random(in: .min ... .max) }) }
}
