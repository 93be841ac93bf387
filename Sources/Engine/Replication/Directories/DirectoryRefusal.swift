package import MetadataState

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
                "\(state), but this node's other directories have been used. Check the path, and that its disk is mounted."
        case .unmarked:
            finding =
                "has data but no \(part.markName) file, unlike this node's other directories. It may be an old or partial copy."
        case .damagedMark: finding = "has a damaged \(part.markName) file. Check its disk."
        case .foreign:
            finding =
                "belongs to a different node than \(DirectoryPart.data.setting), or to a copy of this node. Check that the right disk is mounted and both paths are correct."
        case .misplaced(let other): finding = "is marked as a node's \(other.setting). Check for swapped paths or disks."
        case .older:
            finding = "is older than this node's other directories. It may have been restored from a copy or disk snapshot."
        case .newer(let version, let supported):
            let versions = version.map { " (data version \($0); this build supports up to \(supported))" } ?? ""
            return
                "\(subject) was written by a newer release\(versions). Nothing was changed. Start that release or a later one"
        }
        return "\(subject) \(finding) Nothing was changed. \(wayOut). See docs/troubleshooting/lose-a-disk.md"
    }

    private var wayOut: String {
        let accept = "create the empty file \(path)/\(NodeDirectories.acceptName) and start again"
        switch (part, isReplica) {
        case (.data, true), (.keyValue, true), (.log, _):
            return "If the original is lost, replace this node with one that has a new id and empty directories. "
                + "Keep the old directories unless most voters are intact"
        case (.bodies, true): return "If the original is lost, \(accept): the node will fetch its large objects from its peers"
        case (.snapshots, _): return "If the original is lost, empty the directory, \(accept)"
        case (.data, false): return "If the original is lost, \(accept): users' keys require the master key that it contained"
        case (.keyValue, false), (.bodies, false):
            return "If the original is lost, restore a backup. To use this directory and accept the data loss, \(accept)"
        }
    }
}
