/// `POST /metadata/restores`: which snapshot the state of the cluster becomes.
package struct RestoreRequest: Codable, Sendable, Equatable {
    /// Absolute, on the machine of the node that is asked.
    package var path: String
    /// The full snapshot that a differential one needs, on the same machine.
    package var base: String?
    /// Restores what is readable, instead of refusing the file.
    package var skipLost: Bool?

    package init(path: String) { self.path = path }
}

/// `GET /metadata/restores`: how far the restore is that was asked for last.
package struct RestoreDocument: Codable, Sendable, Equatable {
    package enum State: String, Codable, Sendable {
        case running, done, failed
    }

    package var path: String
    package var state: State
    /// What is done now, while it runs: verifying, comparing, sending, applying.
    package var phase: String?
    /// Names the snapshot; nil: not known yet.
    package var id: String?
    /// Within the phase.
    package var bytesDone: UInt64
    /// 0: not known.
    package var bytesTotal: UInt64
    /// The entry of the log from which on the state is the snapshot's, once it is done.
    package var entry: UInt64?
    /// Why it failed: a code, and for a person.
    package var errorCode: String?
    package var error: String?
    /// True once it is done, if the snapshot has lifecycle rules; else nil.
    package var lifecyclePaused: Bool?
    /// Bodies that were taken from another place than the one in the snapshot; nil: none.
    package var bodiesRescued: Int?
    /// Objects without a body or a key; nil: none.
    package var lostCount: Int?
    /// Some of them, from `lost_from` on. Never in the status, which anybody may read.
    package var lost: [LostObjectDocument]?
    /// Access keys of users that no master key opens; nil: none.
    package var lockedKeys: Int?
    /// The stores that counted as empty because their bucket lacks the marker; nil: none.
    package var unmarkedStores: [String]?
    /// Keeps the segments of the lost objects, in case they come back; nil: none can.
    package var lossClaim: String?
    /// What became of the outside stores of a self-contained snapshot; nil: it has none.
    package var storeNotices: [String]?
    /// What did not simply get the access that the snapshot gives it; nil: nothing.
    package var revokedCount: Int?
    /// Some of that, from `revoked_from` on. Never in the status.
    package var revoked: [RevocationDocument]?

    /// Added to the path of an uploaded snapshot to name its base.
    package static let baseSuffix = ".base"

    /// What both programs print then.
    package static let pauseNotice =
        "Lifecycle is paused, so that the restored rules delete nothing. Check them with `rustfs-admin lifecycle preview BUCKET`, then run `rustfs-admin lifecycle resume`."

    package static func rescueNotice(_ count: Int) -> String {
        "rescued   \(count) \(count == 1 ? "body" : "bodies") that had moved, or that no claim protected"
    }

    package static func lockedNotice(_ count: Int) -> String {
        "no key    \(count) access keys of users do not work without their master key. Add it, or run `rustfs-admin key reset-master`."
    }

    package static func unmarkedNotice(_ store: String) -> String {
        "warning   the outside store \(store) counted as empty, because its bucket lacks the marker. If it is not lost, check its url, bucket and prefix, and restore again."
    }

    package init(
        path: String, state: State, phase: String?, id: String?, bytesDone: UInt64, bytesTotal: UInt64, entry: UInt64?,
        errorCode: String?, error: String?
    ) {
        self.path = path
        self.state = state
        self.phase = phase
        self.id = id
        self.bytesDone = bytesDone
        self.bytesTotal = bytesTotal
        self.entry = entry
        self.errorCode = errorCode
        self.error = error
    }
}

/// A key, an identity or a bucket whose access was changed since a snapshot, and what the restore made of it.
package struct RevocationDocument: Codable, Sendable, Equatable {
    package static let pageCountMax = 10_000

    package var kind: String
    package var account: String?
    package var name: String
    /// disabled, kept or returned.
    package var outcome: String

    package init(kind: String, account: String?, name: String, outcome: String) {
        (self.kind, self.account, self.name, self.outcome) = (kind, account, name, outcome)
    }

    package var line: String {
        let subject = "\(kind) \(name)" + (account.map { " of account \($0)" } ?? "")
        switch (outcome, kind) {
        case ("disabled", _): return "disabled  \(subject)"
        case ("returned", _): return "returned  \(subject) was deleted, and has its old policy and ACL again"
        case (_, "cluster"): return "kept      all current users, keys and policies"
        case (_, "account"): return "kept      the current public access block of account \(name)"
        case (_, "key"): return "kept      the current secret and expiry of \(subject)"
        default: return "kept      the current permissions of \(subject)"
        }
    }
}
