/// `POST /metadata/snapshots`: what to write, and where on the machine of the node that is asked.
package struct SnapshotFileRequest: Codable, Sendable, Equatable {
    /// As of reads.
    package enum Consistency: String, Codable, Sendable, CaseIterable {
        /// Every write that was acknowledged before the request is in the file. Needs a leader.
        case linearizable
        /// What the node has, though it may lag.
        case eventual
    }

    /// Absolute, of a file that is not there yet. Nil: a new one in the data directory.
    package var path: String?
    /// Bodies of objects above 128 KiB, too. Nil: true.
    package var withData: Bool?
    /// MiB written in a second, at most.
    package var rateMib: UInt64?
    /// Nil: `linearizable`.
    package var consistency: Consistency?
    /// For objects that cannot be read. Nil: leave them out, and report a failure. True: that is no failure. False: write no file.
    package var skipLost: Bool?
    /// Take no claim on the bodies in outside stores.
    package var withoutClaim: Bool?
    /// Save the store's files as they are, which needs no room but may include deleted content.
    package var withoutCopy: Bool?
    /// Include all bodies, also those in outside stores.
    package var selfContained: Bool?

    package init(path: String?, withData: Bool?, rateMib: UInt64?, consistency: Consistency? = nil, skipLost: Bool? = nil) {
        self.skipLost = skipLost
        self.path = path
        self.withData = withData
        self.rateMib = rateMib
        self.consistency = consistency
    }
}

/// `GET /metadata/snapshots`: the progress of one export.
package struct SnapshotExportDocument: Codable, Sendable, Equatable {
    package enum State: String, Codable, Sendable {
        case running, done, failed
    }

    /// Marks a download that lacks unreadable objects, or whose claim was refused. A request must ask for one with `accept`.
    package static let incompleteHeader = "Snapshot-Incomplete"
    /// Has the `exportId` of a download.
    package static let exportIdHeader = "Snapshot-Export-Id"

    /// Names this export at its node from the start. A node of release 1.0.0 gives none.
    package var exportId: String?
    package var path: String
    package var withData: Bool
    package var state: State
    /// The last entry of the log that is in it.
    package var index: UInt64?
    package var bytesDone: UInt64
    /// 0 until it is known.
    package var bytesTotal: UInt64
    /// Names what the file contains; once it is whole.
    package var id: String?
    /// Keeps the file's bodies in outside stores. Nil until the file is whole, and if it has none there.
    package var claim: String?
    /// Whether the file has the generated master key. Nil if it needs none but those in the configuration.
    package var carriesMasterKey: Bool?
    /// Why it failed. With an `id`, the file exists, but is incomplete.
    package var error: String?
    /// True if a download broke off at a body that cannot be read. The next one leaves that out.
    package var repeatable: Bool?
    /// Large bodies that a file without data lacks; nil: none.
    package var bodiesOmitted: UInt64?
    /// Objects that were left out because they cannot be read; nil: none.
    package var lostCount: Int?
    /// Some of them, from `lost_from` on. Never in the status, which anybody may read.
    package var lost: [LostObjectDocument]?

    package init(
        path: String, withData: Bool, state: State, index: UInt64?, bytesDone: UInt64, bytesTotal: UInt64, id: String?,
        error: String?
    ) {
        self.path = path
        self.withData = withData
        self.state = state
        self.index = index
        self.bytesDone = bytesDone
        self.bytesTotal = bytesTotal
        self.id = id
        self.error = error
    }
}

/// A version, or a part of an unfinished upload, that a backup or a restore has given up because its body is lost.
package struct LostObjectDocument: Codable, Sendable, Equatable {
    /// In one answer.
    package static let pageCountMax = 500

    package var bucket: String
    package var key: String
    package var size: UInt64
    /// Nil for a part.
    package var versionId: String?
    package var uploadId: String?
    package var partNumber: UInt16?
    /// When it was written. Only reports of promotions and verifications have it.
    package var modified: String?
    /// True if a restore has kept it, and only its encryption key is missing.
    package var keyMissing: Bool?

    package init(bucket: String, key: String, size: UInt64) {
        self.bucket = bucket
        self.key = key
        self.size = size
    }

    /// For people. The key is quoted and escaped, since it may contain line breaks and control characters.
    package var line: String {
        let part = partNumber.map { "part \($0) of " } ?? ""
        let what = versionId.map { "version \($0)" } ?? "\(part)upload \(uploadId ?? "")"
        return
            "\(keyMissing == true ? "no key" : "lost  ")    bucket \(bucket), key \(key.debugDescription), \(what), \(size) bytes"
    }
}
