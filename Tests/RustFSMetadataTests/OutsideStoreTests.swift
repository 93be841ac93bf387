import Foundation
import Logging
import NIOCore
import NIOHTTP1
import RustFSMetadata
import ServerTestKit
import Synchronization
import Testing

/// Just enough of S3 for the library's calls. The end-to-end tests run the same engine against real stores.
private final class MemoryBucket: Sendable {
    let objects = Mutex<[String: ByteBuffer]>([:])

    func answer(_ request: NIOHTTPServerRequestFull) -> AnsweringServer.Answer {
        let url = URLComponents(string: request.head.uri)
        let key = String((url?.path ?? "").dropFirst("/bodies/".count))
        let body = request.body ?? ByteBuffer()
        func parameter(_ name: String) -> String? { url?.queryItems?.first { $0.name == name }?.value }
        if request.head.method == .PUT {
            objects.withLock { $0[key] = body }
            return .init()
        }
        if request.head.method == .POST {
            let keys = String(buffer: body).components(separatedBy: "<Key>").dropFirst().map { $0.prefix { $0 != "<" } }
            for key in keys { objects.withLock { $0[String(key)] = nil } }
            return .init(body: "<DeleteResult>\(keys.map { "<Deleted><Key>\($0)</Key></Deleted>" }.joined())</DeleteResult>")
        }
        let all = objects.withLock { $0 }
        if let prefix = parameter("prefix") {
            let start = parameter("start-after") ?? ""
            let found = all.filter { $0.key.hasPrefix(prefix) && $0.key > start }.sorted { $0.key < $1.key }
            let entries = found.map { "<Contents><Key>\($0.key)</Key><Size>\($0.value.readableBytes)</Size></Contents>" }
            return .init(body: "<ListBucketResult><IsTruncated>false</IsTruncated>\(entries.joined())</ListBucketResult>")
        }
        guard let bytes = all[key] else { return .error(404, "NoSuchKey") }
        let bounds = (request.head.headers.first(name: "range") ?? "").split { !$0.isNumber }.compactMap { Int($0) }
        var answer = AnsweringServer.Answer()
        answer.body = bytes
        guard bounds.count == 2 else { return answer }
        let last = min(bounds[1], bytes.readableBytes - 1)
        guard let part = bytes.getSlice(at: bounds[0], length: last + 1 - bounds[0]) else { return .error(416, "InvalidRange") }
        (answer.status, answer.body) = (206, part)
        answer.headers.add(name: "content-range", value: "bytes \(bounds[0])-\(last)/\(bytes.readableBytes)")
        return answer
    }
}

@Suite("Outside stores in the library")
struct OutsideStoreTests {
    private let directory = FileManager.default.temporaryDirectory.appending(path: "library-\(UUID().uuidString)").path

    private func configuration(_ urls: String...) -> EngineConfiguration {
        var configuration = EngineConfiguration(directory: directory, logger: .silent)
        (configuration.reservedByteCount, configuration.outsideCacheByteCount) = (0, 0)
        configuration.stores = urls.map {
            .init(name: "far", url: $0, bucket: "bodies", accessKey: .text("a"), secretKey: .text("s"))
        }
        return configuration
    }

    @Test("Bodies go to a store and come back, and only then can the store be dropped", .timeLimit(.minutes(2)))
    func outAndBack() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let (bucket, body) = (MemoryBucket(), ObjectBody.bytes(Array(repeating: 9, count: 200_000)))
        try await AnsweringServer.serve({ request, _ in bucket.answer(request) }) { url, _ in
            var engine = try await LocalMetadataEngine(configuration(url))
            try await engine.createBucket("data")
            #expect(await code { try await engine.setPlace(.store("local"), of: "data") } == .invalidArgument)
            try await engine.setDefaultPlace(.store("far"))
            try await engine.putObject("k", in: "data", body)
            #expect(try await engine.getPlace(of: "data") == nil)
            #expect(try await engine.getOutsideStatus().stores.map(\.byteCount) == [200_000])
            let claim = try #require(try await engine.createSnapshot(at: "\(directory)/a.snap").claim)
            #expect(try await engine.listClaims().map(\.name).contains(claim))

            let whole = bucket.objects.withLock { $0 }
            bucket.objects.withLock { $0 = whole.filter { !$0.key.contains("/bodies/") } }
            #expect(await code { try await engine.getObject("k", in: "data") } == .corruption)
            #expect(try await engine.scrubStore("far").missingCount == 1)
            bucket.objects.withLock { $0 = whole }
            await engine.close()

            #expect(await code { try await LocalMetadataEngine(configuration()) } == .invalidConfiguration)
            engine = try await LocalMetadataEngine(configuration(url))
            try await engine.setDefaultPlace(.local)
            try await engine.setPlace(.local, of: "data", movingBodies: true)
            // Setting the same place again must not end the move.
            try await engine.setPlace(.local, of: "data")
            while try await engine.getOutsideStatus().isMoving { try await Task.sleep(for: .milliseconds(10)) }
            await engine.close()

            engine = try await LocalMetadataEngine(configuration())
            #expect(try await engine.getPlace(of: "data") == .local)
            #expect(try await engine.getObject("k", in: "data").body == body)
            await engine.close()
        }
    }

    @Test("A store that cannot work is refused, with the property's name")
    func wrongSettings() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let table: [(String, (inout EngineConfiguration) -> Void)] = [
            ("stores[0].name", { $0.stores[0].name = "local" }), ("stores[1].name", { $0.stores += $0.stores }),
            ("stores[0].url", { $0.stores[0].url += "/bodies" }), ("stores[0].prefix", { $0.stores[0].prefix = "a/../b" }),
            ("stores[0].addressing", { $0.stores[0].addressing = .virtualHosted }),
            ("stores[0].secretKey", { $0.stores[0].secretKey = .text("key\n") }),
            ("stores[0].keepDays", { $0.stores[0].keepDays = 0 }),
            ("the outside store 'far': the key file", { $0.stores[0].secretKey = .file("/dev/null") }),
            ("outsideCacheDirectory", { $0.outsideCacheDirectory = $0.directory }),
        ]
        try await AnsweringServer.serve({ _, _ in .error(403, "AccessDenied") }) { url, _ in
            for (start, change) in table {
                var wrong = configuration(url)
                change(&wrong)
                let error = await #expect(throws: MetadataError.self) { try await LocalMetadataEngine(wrong) }
                #expect(error?.code == .invalidConfiguration && error?.message.hasPrefix(start) == true, "\(start)")
            }
        }
    }
}
