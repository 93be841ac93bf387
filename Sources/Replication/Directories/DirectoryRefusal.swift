package import ReplicaCore

/// Why a node does not start on the directories that it was given. The text is for the operator: what is wrong, the likely cause, and
/// the way out.
package struct DirectoryRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Problem: Hashable, Sendable {
        case missing
        /// It is there, without what the node had in it.
        case empty
        /// It has data, and no mark.
        case unmarked
        case damagedMark
        /// It is another node's, or of a copy of this node that has run on its own.
        case foreign
        /// It is marked as another of the node's directories.
        case misplaced(DirectoryPart)
        case older
        /// A newer build has written it. Nil: not even the mark can be read.
        case newer(ClusterVersion?, supported: ClusterVersion)
    }

    package var part: DirectoryPart
    package var path: String
    package var problem: Problem
    package var isReplica: Bool

    package var description: String {
        let subject = "\(path) (\(part.setting))"
        let finding: String
        switch problem {
        case .missing, .empty:
            let state = problem == .missing ? "is missing" : "is empty, or lacks the node's files"
            finding =
                "\(state), but the other directories of this node have been used. Is its disk mounted, and the path right?"
        case .unmarked:
            finding =
                "has data but no \(part.markName) file, unlike the other directories of this node. Is it an old copy, or was it copied in part?"
        case .damagedMark: finding = "has a damaged \(part.markName) file. Check its disk."
        case .foreign:
            finding =
                "belongs to another node than \(DirectoryPart.data.setting) does, or to a copy of it. Is the right disk mounted, and are both paths right?"
        case .misplaced(let other): finding = "is marked as a node's \(other.setting). Are two paths or disks swapped?"
        case .older:
            finding = "is older than the other directories of this node. Was it put back from a copy or a disk snapshot?"
        case .newer(let version, let supported):
            let versions = version.map { " (data version \($0); this build knows up to \(supported))" } ?? ""
            return
                "\(subject) was written by a newer release\(versions). Nothing was changed. Start that release or a later one"
        }
        return "\(subject) \(finding) Nothing was changed. \(wayOut). See docs/operations/lose-a-disk.md"
    }

    private var wayOut: String {
        let accept = "create the empty file \(path)/\(NodeDirectories.acceptName) and start again"
        switch (part, isReplica) {
        case (.data, true), (.keyValue, true), (.log, _):
            return "If the right one is lost, replace this node by one with a new id, all of whose directories are empty"
        case (.bodies, true): return "If the right one is lost, \(accept): the node fetches its large objects from the others"
        case (.snapshots, _): return "If the right one is lost, empty the directory, \(accept)"
        case (.data, false): return "If the right one is lost, \(accept): the keys of users need the master key that was in it"
        case (.keyValue, false), (.bodies, false):
            return "If the right one is lost, restore a backup. To go on with this one and without what it lacks, \(accept)"
        }
    }
}
