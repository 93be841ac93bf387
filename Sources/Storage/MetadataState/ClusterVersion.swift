/// The rules by which a cluster applies its log. An entry of the log raises it once every member knows the new ones.
package struct ClusterVersion: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var rawValue: UInt32

    package init(_ rawValue: UInt32) { self.rawValue = rawValue }

    /// Every log begins here. Only the code that reads stored data may name a version below `oldestServed` (see `ApplyRules`).
    package static let first = ClusterVersion(1)
    /// That of release 1.0.0. A node replays logs of any version, but serves only once it has applied this one.
    package static let oldestServed = ClusterVersion(14)
    /// The rules of release 1.1.0 that replace unsafe defaults.
    package static let safeDefaults = ClusterVersion(15)
    /// A copy can share the bodies of its source.
    package static let sharedCopies = ClusterVersion(15)
    /// What this build knows.
    package static let newest = ClusterVersion(15)

    package static func < (first: ClusterVersion, second: ClusterVersion) -> Bool { first.rawValue < second.rawValue }

    package var description: String { "\(rawValue)" }
}
