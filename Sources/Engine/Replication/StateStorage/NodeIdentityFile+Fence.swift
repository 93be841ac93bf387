import FileAccess
import MetadataState
package import PromotionCore
import Raft
import ReplicaCore

/// `<data>/FENCE` (docs/formats/identity.md). It is a file of its own because `reinstate` does not know the cluster's version, and
/// an earlier release must still be able to read the identity.
extension NodeIdentityFile {
    package static let fenceFileName = "FENCE"
    private static let fenceMagic = Array("RFSMFENC".utf8)
    private static let fenceLayoutVersion: UInt32 = 1

    private var fencePath: String { "\(directory)/\(Self.fenceFileName)" }

    /// Call it before recording the standing that follows from the fence.
    package func record(_ fence: Fence) throws(NodeIdentityError) {
        let contents = try existing()
        guard fence != contents.fence else { return }
        var bytes = Self.fenceMagic
        bytes.appendLittleEndian(Self.fenceLayoutVersion)
        bytes.append(contents.identity)
        bytes.append(fence: fence)
        bytes.appendLittleEndian(bytes.checksum)
        do throws(FileSystemError) {
            try fileSystem.replaceFile(fencePath, in: directory, with: bytes)
        } catch { throw .fileSystem(error) }
    }

    /// A file that an earlier incarnation has left behind says nothing: it may be about unrelated clusters.
    func loadFence(of identity: NodeIdentity) throws(NodeIdentityError) -> Fence {
        let bytes: [UInt8]
        do throws(FileSystemError) {
            bytes = try fileSystem.readFile(fencePath, byteCountMax: Contents.byteCountMax)
        } catch {
            guard error.code == .notFound else { throw .fileSystem(error) }
            return Fence()
        }
        let version: UInt32
        do throws(DecodingFault) {
            var reader = BytesReader(bytes)
            guard try reader.readBytes(Self.fenceMagic.count) == Self.fenceMagic else { throw .invalid(field: "magic") }
            version = try reader.readUInt32()
            if version == Self.fenceLayoutVersion {
                let (owner, fence) = (try reader.readIdentity("node"), try reader.readFence())
                guard try reader.readUInt32() == Array(bytes.dropLast(4)).checksum else { throw .invalid(field: "checksum") }
                try reader.expectEnd()
                return owner == identity ? fence : Fence()
            }
        } catch {
            let advice =
                "Delete this file, and the node learns the epochs again from the others. If you have reinstated the node "
                + "and its cluster has not served since, repeat `reinstate` too"
            throw .damaged(path: fencePath, reason: "\(error.description). \(advice)")
        }
        throw .unknownVersion(path: fencePath, version)
    }
}
