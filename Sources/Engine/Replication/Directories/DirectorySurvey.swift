import MetadataState

/// What a start has found in the directories of a node, and whether they belong together. A value: it touches no disk.
struct DirectorySurvey {
    struct Directory {
        var path: String
        var exists = false
        var finding = DirectoryMark.Finding.absent
        /// It has what the first start puts there: a store, a start counter, a segment of the log, a place for incoming snapshots.
        var wasOpened = false
        /// It has had bodies, or has a snapshot.
        var hasContent = false
        /// The operator has said that it is to be used as it is.
        var hasAcceptFile = false
    }

    /// What the key-value store holds. Only asked where no mark and no identity say more.
    struct Store {
        var isEmpty = false
        var refersToBodies = false
        var isOfCluster = false
    }

    /// The directories belong together.
    struct Verdict {
        /// What the next marking goes on from; nil: it is the first.
        var root: DirectoryMark?
        /// The newest that any directory has.
        var version: ClusterVersion
        /// The operator has vouched for a store or for bodies that may not match each other.
        var doubtsBodies: Bool
    }

    /// In the order of `DirectoryPart`, up to the last one that the engine uses.
    var directories: [Directory]
    /// Of the identity file of a replica. Nil: there is none.
    var identity: NodeIdentityFile.Contents?
    var store: Store?

    subscript(part: DirectoryPart) -> Directory { directories[Int(part.rawValue)] }

    /// Those that are surveyed, but for the data directory.
    var parts: [DirectoryPart] { Array(DirectoryPart.allCases.prefix(directories.count).dropFirst()) }

    private var usesRaft: Bool { parts.contains(.log) }

    private var isReplica: Bool {
        let mark = self[.data].finding.mark ?? parts.lazy.compactMap { self[$0].finding.mark }.first
        return identity != nil || mark?.lastPart == .snapshots || store?.isOfCluster == true || usesRaft && self[.log].wasOpened
    }

    /// A replica cannot go on without its identity, its log or its state: it has given promises that are kept in them.
    private func isAccepted(_ part: DirectoryPart) -> Bool {
        guard self[part].hasAcceptFile else { return false }
        switch part {
        case .data, .keyValue: return !isReplica
        case .bodies: return true
        case .log: return false
        case .snapshots: return !self[part].hasContent
        }
    }

    func judge(supporting supported: ClusterVersion) throws(DirectoryRefusal) -> Verdict {
        var version = ClusterVersion(0)
        for part in [.data] + parts {
            if self[part].finding == .newerLayout { throw refusal(part, .newer(nil, supported: supported)) }
            version = max(version, self[part].finding.mark?.version ?? version)
            if version > supported { throw refusal(part, .newer(version, supported: supported)) }
        }
        let checked = parts.filter { !isAccepted($0) }
        let root = try root(of: checked)
        for part in checked { try compare(part, with: root) }
        for part in checked where lacksData(part) { throw absence(of: part) }
        return Verdict(
            root: root, version: version,
            doubtsBodies: self[.bodies].hasContent && (isAccepted(.keyValue) || isAccepted(.bodies)))
    }

    /// The mark that the others are compared with: the data directory's, or their newest if the operator has given that up.
    private func root(of checked: [DirectoryPart]) throws(DirectoryRefusal) -> DirectoryMark? {
        let marks = checked.compactMap { self[$0].finding.mark }
        let refused: DirectoryRefusal?
        switch self[.data].finding {
        case _ where isReplica && identity == nil: refused = absence(of: .data)
        case .absent: refused = marks.isEmpty ? nil : identity == nil ? absence(of: .data) : refusal(.data, .unmarked)
        case .mark(let root) where root.part == .data:
            let isOlder = marks.contains { $0.owner == root.owner && $0.stamp.count > root.stamp.count }
            refused = isOlder ? refusal(.data, .older) : nil
        case .mark, .damaged, .newerLayout: refused = refusal(.data, .damagedMark)
        }
        guard let refused else { return self[.data].finding.mark }
        guard isAccepted(.data) else { throw refused }
        return marks.max { $0.stamp.count < $1.stamp.count }
    }

    private func compare(_ part: DirectoryPart, with root: DirectoryMark?) throws(DirectoryRefusal) {
        switch self[part].finding {
        case .absent:
            guard let root, part.rawValue <= root.lastPart.rawValue else { return }
            throw self[part].wasOpened ? refusal(part, .unmarked) : absence(of: part)
        case .damaged, .newerLayout: throw refusal(part, .damagedMark)
        case .mark(let mark):
            guard mark.part == part else { throw refusal(part, .misplaced(mark.part)) }
            guard let root, mark.owner == root.owner else { throw refusal(part, .foreign) }
            guard mark.stamp != root.stamp, mark.stamp != root.previous else { return }
            throw refusal(part, mark.stamp.count < root.previous.count ? .older : .foreign)
        }
    }

    /// Whether a directory is without what its mark, or the content of the others, proves that it had. This is all there is to go by at
    /// the first start on data of a release that made no marks. Each rule holds wherever a node's very first start is cut off.
    private func lacksData(_ part: DirectoryPart) -> Bool {
        // The marks still tell whether the right disks are mounted.
        if identity?.isMoving == true, part != .bodies { return false }
        let directory = self[part]
        let isMarked = directory.finding.mark != nil
        switch part {
        case .data: return false
        case .keyValue:
            // A replica's store may be empty after a crash: the log fills it again.
            guard !directory.wasOpened else { return store?.isEmpty == true && self[.bodies].hasContent }
            return isMarked || identity != nil || self[.bodies].hasContent
        // With bodies and without a start counter it is damaged, as the store of bodies will say.
        case .bodies:
            return !directory.wasOpened && !directory.hasContent
                && (isMarked || identity != nil || store?.refersToBodies == true)
        case .log: return !directory.wasOpened && identity?.cluster != nil
        // Copies may leave out the empty directory that is all that a young node has here.
        case .snapshots: return !directory.wasOpened && !directory.hasContent && !isMarked && identity != nil
        }
    }

    private func absence(of part: DirectoryPart) -> DirectoryRefusal { refusal(part, self[part].exists ? .empty : .missing) }

    private func refusal(_ part: DirectoryPart, _ problem: DirectoryRefusal.Problem) -> DirectoryRefusal {
        DirectoryRefusal(part: part, path: self[part].path, problem: problem, isReplica: isReplica)
    }
}
