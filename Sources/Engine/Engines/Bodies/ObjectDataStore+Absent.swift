package import BodyIdentity
package import FileAccess
package import KeyValueStore
import MetadataState
package import ObjectDataStore

extension ObjectDataStore {
    /// The local bodies of a state that have no file in the store at `root`. Blocks.
    package static func absentBodies(of state: some KeyValueReader, in root: String, fileSystem: any FileSystem) throws
        -> [BodyID]
    {
        var absent: [BodyID] = []
        var next: BodyID?
        repeat {
            let page = try MetadataReader(state, tier: .all).localBodies(after: next, recordCountMax: 1000)
            absent += try page.bodies.map(\.id).filter { try !fileSystem.exists(path(of: $0, in: root)) }
            next = page.next
        } while next != nil
        return absent
    }

    package func absentBodies(of state: some KeyValueReader) throws -> [BodyID] {
        try Self.absentBodies(of: state, in: root, fileSystem: fileSystem)
    }
}
