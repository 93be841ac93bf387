import Foundation
import Logging
import RustFSMetadata

extension Logger {
    static let silent = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
}

/// The code of the error that a call of the library ends with. Nil: it succeeds.
func code<Value>(_ body: () async throws -> Value) async -> MetadataError.Code? {
    do { _ = try await body() } catch let error as MetadataError { return error.code } catch { return nil }
    return nil
}

/// Opens a new engine that has the bucket "data".
func withEngine(_ body: (LocalMetadataEngine) async throws -> Void) async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "library-\(UUID().uuidString)").path
    defer { try? FileManager.default.removeItem(atPath: directory) }
    var configuration = EngineConfiguration(directory: directory, logger: .silent)
    configuration.reservedByteCount = 0
    let engine = try await LocalMetadataEngine(configuration)
    do {
        try await engine.createBucket("data")
        try await body(engine)
    } catch {
        await engine.close()
        throw error
    }
    await engine.close()
}

extension MetadataEngine {
    func waitForObjects(_ count: Int, in bucket: String = "data", prefix: String = "") async throws {
        while try await listObjects(in: bucket, prefix: prefix).objects.count != count {
            try await Task.sleep(for: .milliseconds(5))
        }
    }
}

func waitForCancellation() async { try? await Task.sleep(for: .seconds(3600)) }
