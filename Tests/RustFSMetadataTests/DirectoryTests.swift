import Foundation
import RustFSMetadata
import Testing

@Suite("The library opens only directories that belong together")
struct DirectoryTests {
    @Test(
        "An engine is refused while a part of its directory is away, and has everything when that is back",
        arguments: ["kv", "mx"])
    func missingPart(name: String) async throws {
        let files = FileManager.default
        let directory = files.temporaryDirectory.appendingPathComponent("directories-\(UUID().uuidString)").path
        defer { try? files.removeItem(atPath: directory) }
        let configuration = EngineConfiguration(directory: directory, logger: .silent)
        let first = try await LocalMetadataEngine(configuration)
        try await first.createBucket("photos")
        await first.close()

        let part = "\(directory)/metadata/\(name)"
        try files.moveItem(atPath: part, toPath: "\(directory)/away")
        let error = await #expect(throws: MetadataError.self) { _ = try await LocalMetadataEngine(configuration) }
        #expect(error?.code == .invalidConfiguration)
        #expect(error?.message.hasPrefix("\(part) (\(name)_path) is missing") == true)
        #expect(!files.fileExists(atPath: part))

        try files.moveItem(atPath: "\(directory)/away", toPath: part)
        let second = try await LocalMetadataEngine(configuration)
        #expect(await code { try await second.createBucket("photos") } == .bucketExists)
        await second.close()
    }
}
