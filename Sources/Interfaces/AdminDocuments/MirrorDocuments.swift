/// A mirror, and what the node that copies has done for it since that node started.
package struct MirrorDocument: Codable, Sendable, Equatable {
    package enum State: String, Codable, Sendable {
        case following
        /// It follows the change feed, and goes through both listings as well.
        case comparing
        case failing
        /// The leader's configuration lacks it.
        case stopped
        /// This node does not copy, and has no figures from one that does.
        case standby
    }

    package struct Route: Codable, Sendable, Equatable {
        package var bucket, prefix, url, toBucket: String
        package var copyDeletions: Bool

        package init(bucket: String, prefix: String, url: String, toBucket: String, copyDeletions: Bool) {
            (self.bucket, self.prefix, self.url, self.toBucket) = (bucket, prefix, url, toBucket)
            self.copyDeletions = copyDeletions
        }
    }

    package struct Skipped: Codable, Sendable, Equatable {
        package var key, reason: String

        package init(key: String, reason: String) { (self.key, self.reason) = (key, reason) }
    }

    /// As in the alert `MetadataMirrorBehind`.
    private static let lagMillisecondsMax: UInt64 = 300_000

    package var name: String
    package var state: State
    /// Nil for callers who are no administrators.
    package var route: Route?
    /// For how long the copy has lacked a change. Nil unless a node is known to copy.
    package var lagMs: UInt64?
    /// Objects and versions.
    package var copied: UInt64 = 0
    package var copiedBytes: UInt64 = 0
    package var deleted: UInt64 = 0
    package var failures: UInt64 = 0
    /// It may name a key.
    package var lastError: String?
    package var lastErrorAgeMs: UInt64?
    package var skippedCount = 0
    /// The first of them.
    package var skipped: [Skipped] = []
    /// The keys that the running comparison has passed, or else the last one.
    package var compared: UInt64 = 0
    package var lastComparisonAgeMs: UInt64?
    /// The objects that only the target had in the last comparison.
    package var extra: UInt64?

    package init(name: String, state: State) { (self.name, self.state) = (name, state) }

    package var isFarBehind: Bool { lagMs ?? 0 > Self.lagMillisecondsMax }

    /// For callers who may not see keys.
    package var figuresOnly: MirrorDocument {
        var shown = self
        (shown.route, shown.lastError, shown.skipped) = (nil, nil, [])
        return shown
    }
}

/// `GET /mirrors`.
package struct MirrorListDocument: Codable, Sendable, Equatable {
    package var mirrors: [MirrorDocument]

    package init(mirrors: [MirrorDocument]) { self.mirrors = mirrors }
}

/// `POST /mirrors/{id}/compare`: one stretch of keys.
package struct MirrorComparisonDocument: Codable, Sendable, Equatable {
    package struct Difference: Codable, Sendable, Equatable {
        package var key, kind: String
        /// Why the key cannot be copied.
        package var reason: String?

        package init(key: String, kind: String, reason: String?) { (self.key, self.kind, self.reason) = (key, kind, reason) }

        /// Only the target has the object, so its copy lacks nothing.
        package var isExtra: Bool { kind == "extra" }
    }

    /// The code of the error if one of the two sides cannot be read.
    package static let failureCode = "ComparisonFailed"

    package var compared = 0
    package var differences: [Difference] = []
    /// Keys that were written while they were compared. They are not among the differences.
    package var changing = 0
    /// False if the mirror did not catch up, so that some differences may still be on their way.
    package var settled = true
    package var next: String?

    package init() {}
}
