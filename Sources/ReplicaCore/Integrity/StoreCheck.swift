package import KeyValueStore
import Metadata

/// One reading of the whole store, which computes the digest anew and compares the records with each other.
package struct StoreCheck: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        case sound
        case damaged(String)
        /// The store could not be read, for a reason that says nothing about its records.
        case failed(String)
    }

    package var number: UInt64
    /// Nobody waits for it, so it leaves most of the disk and the processor to requests.
    package var isPaced: Bool
    /// The store has just been opened, so that its cache cannot hide damage on the disk.
    package var isOfFreshStore: Bool
}

extension StoreCheck.Outcome {
    /// - Parameter pause: see `StateChecker.check`.
    package init(checking reader: some KeyValueReader, pause: @escaping () -> Bool = { true }) {
        do throws(MetadataStoreFailure) {
            let report = try StateChecker.check(reader, pause: pause)
            let more = report.problemCount > 1 ? " (and \(report.problemCount - 1) more)" : ""
            self = report.problems.first.map { .damaged(Self.withoutKey($0) + more) } ?? .sound
        } catch { self = error.isDamage ? .damaged(error.description) : .failed(error.description) }
    }

    /// A problem reads `FAMILY KEY: TEXT`. The key is a user's data, and the finding goes to the log and the public status.
    private static func withoutKey(_ problem: String) -> String {
        guard let colon = problem.firstIndex(of: ":") else { return problem }
        return String(problem[..<colon].prefix { $0 != " " } + problem[colon...])
    }
}

/// What a node has found out about its own store, and what follows from that.
package struct StoreHealth: Hashable, Sendable {
    /// What the check found; nil: nothing is known to be wrong.
    package var damage: String?
    /// The store is damaged and another voter's may be sound, so this one is shown to no client and given to no peer. Where no better
    /// copy exists the node goes on serving: to stop would only add an outage to the damage.
    package var isWithheld = false

    package init() {}
}

/// How a member's store is, as far as a check at or after some entry tells.
package enum StoreVerdict: Hashable, Sendable {
    case sound
    case damaged
    case checking
    /// The member is not heard from.
    case silent
}

/// What an earlier start of the node has found and written down.
package enum StoreFinding: Hashable, Sendable {
    case damaged(String)
    case diverged(String)
}
