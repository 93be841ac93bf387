package import MetadataState
import RequestLog

/// The operator's settings for the consistency levels.
package struct LevelSettings: Sendable {
    /// The levels of requests that name none.
    package var read = ReadLevel.linearizable
    package var write = WriteConsistency.strong
    /// How old the permissions may be that admit a weak request. 0: whoever needs a permission gets the strong levels.
    package var permissionAgeMillisecondsMax: UInt32 = 0

    package init() {}
}

extension ClientRequest {
    /// Takes those of the levels that apply to the operation. Whatever a write reads, it reads from the newest state.
    @inline(__always)
    package mutating func ask(read: ReadOptions, write: WriteConsistency) {
        self.read.minimumIndex = read.minimumIndex
        if case .linearizable = read.consistency, case .strong = write { return }
        askWeakly(read.consistency, write)
    }

    @inline(never)
    private mutating func askWeakly(_ wantedRead: ReadLevel, _ wantedWrite: WriteConsistency) {
        if operation.isRead {
            guard wantedRead != .linearizable, operation != .listenBucketNotification else { return }
            read.consistency = wantedRead
            level = AnsweredLevel(ofRead: wantedRead.text)
        } else if wantedWrite == .eventual {
            level = AnsweredLevel(ofWrite: "eventual")
            // Only applying a write shows whether its request id is a duplicate.
            if operation == .putObject || operation == .deleteObject, case nil = attempt { write = .eventual }
        }
    }

    /// Whether it has asked for a weak level, and may still get it.
    var isWeak: Bool {
        guard case .some = level else { return false }
        return write == .eventual || read.consistency != .linearizable
    }

    /// Raises the levels so that the request is answered from a state that is at most that old.
    @inline(never)
    mutating func limitAge(toMilliseconds age: UInt32) {
        if age == BucketRight.anyAge { return }
        if age == 0 { write = .strong }
        switch read.consistency {
        case .linearizable: return
        case .boundedStaleness(let bound) where bound <= UInt64(age): return
        case .boundedStaleness, .eventual:
            read.consistency = age == 0 ? .linearizable : .boundedStaleness(maxStalenessMilliseconds: UInt64(age))
            level?.set(read.consistency.text)
        }
    }

    /// For a write whose result says that it was eventual.
    @inline(never)
    package func noteEventualWrite() { level?.set("eventual") }
}

extension S3Operation {
    /// Whether it changes nothing.
    package var isRead: Bool {
        switch self {
        case .getObject, .headObject, .listObjectsV2, .absentFeature: true
        case .putObject: false
        default: row.route?.method == .get || row.route?.method == .head
        }
    }
}

extension ReadLevel {
    fileprivate var text: String {
        switch self {
        case .linearizable: "linearizable"
        case .boundedStaleness(let bound): "bounded=\(bound)"
        case .eventual: "eventual"
        }
    }
}
