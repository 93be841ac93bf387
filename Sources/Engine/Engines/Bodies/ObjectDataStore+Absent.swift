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
            // A listing answers for up to 256 bodies, and reads none of their inodes.
            for (directory, ids) in Dictionary(grouping: page.bodies.map(\.id), by: { Directory(of: $0) }) {
                var names: Set<String> = []
                do throws(FileSystemError) { names = Set(try fileSystem.list("\(root)/\(directory)")) } catch {
                    guard error.code == .notFound else { throw error }
                }
                absent += ids.filter { !names.contains($0.description) }
            }
            next = page.next
        } while next != nil
        return absent
    }
}
