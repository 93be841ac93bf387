import BodyReplication
import FileAccess
import Glibc

extension NodeRoom {
    /// This node's. Blocks.
    init(measuring keyValuePath: String, _ bodiesPath: String, reservedByteCount: UInt64, _ fileSystem: any FileSystem) throws {
        let isShared = Self.diskID(at: keyValuePath) == Self.diskID(at: bodiesPath)
        self.init(
            keyValueByteCount: try fileSystem.availableByteCount(at: keyValuePath),
            bodyByteCount: isShared ? nil : try fileSystem.availableByteCount(at: bodiesPath),
            // With less, a node accepts no bodies (`SpaceReserve.checkBody`).
            spareByteCount: 2 * min(reservedByteCount, .max / 2))
    }

    /// With project quotas, directories of one device have sizes of their own.
    private static func diskID(at path: String) -> [UInt64] {
        var (file, system) = (stat(), statvfs())
        guard unsafe stat(path, &file) == 0, unsafe statvfs(path, &system) == 0 else { return [] }
        return [UInt64(file.st_dev), UInt64(system.f_blocks)]
    }
}
