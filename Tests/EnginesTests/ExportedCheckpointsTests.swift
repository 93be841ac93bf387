import Engines
import FileAccess
import FileAccessTestKit
import Testing

@Suite("Exported checkpoints", .timeLimit(.minutes(1)))
struct ExportedCheckpointsTests {
    @Test("One that cannot be removed for lack of descriptors goes later, and others stay", arguments: ["", ".tmp"])
    func shortage(suffix: String) async throws {
        let disk = FaultyFileSystem()
        let path = ExportedCheckpoints.makePath(in: "/kv")
        for directory in ["/kv", "/kv/exporting-1", path + suffix, path + suffix + "/inner"] {
            try disk.makeDirectory(directory)
        }
        disk.inject(.failure(.tooManyOpenFiles), at: disk.operationCount + 1)
        ExportedCheckpoints.discard(path, fileSystem: disk)
        try await eventually { try disk.list("/kv") == ["exporting-1"] }
    }
}
