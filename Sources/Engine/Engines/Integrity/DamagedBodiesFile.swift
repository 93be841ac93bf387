import BodyIdentity
import FileAccess
import Logging
import ObjectDataStore

/// Keeps a single node's findings across restarts. If they are lost, the scrub finds them again, so nothing throws. It blocks.
struct DamagedBodiesFile {
    /// An id, a space, a length and a newline.
    private static let lineByteCountMax = 50

    private let configuration: LocalEngineConfiguration
    private(set) var bodies: [BodyID: StoredBody] = [:]

    private var path: String { configuration.keyValuePath + "/DAMAGED-BODIES" }

    init(_ configuration: LocalEngineConfiguration, countMax: Int) {
        self.configuration = configuration
        let bytes = try? configuration.fileSystem.readFile(path, byteCountMax: countMax * Self.lineByteCountMax)
        for line in String(decoding: bytes ?? [], as: UTF8.self).split(separator: "\n").prefix(countMax) {
            let fields = line.split(separator: " ")
            guard fields.count == 2, let id = BodyID(String(fields[0])), let length = UInt64(fields[1]) else { continue }
            if length <= StoredBody.lengthMax { bodies[id] = StoredBody(id: id, length: length) }
        }
    }

    mutating func save(_ found: [BodyID: StoredBody]) {
        guard found != bodies else { return }
        let text = found.values.map { "\($0.id) \($0.length)\n" }.joined()
        do throws(FileSystemError) {
            try configuration.fileSystem.replaceFile(path, in: configuration.keyValuePath, with: Array(text.utf8))
            bodies = found
        } catch {
            configuration.logger.warning("The list of damaged bodies could not be saved", metadata: ["error": "\(error)"])
        }
    }
}
