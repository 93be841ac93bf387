import TextFormats

package enum MemberRole: UInt8, Hashable, Sendable, CaseIterable {
    /// Holds everything, and may vote.
    case member = 0
    /// Holds the metadata only, and never votes.
    case reader = 1

    package var name: String { self == .member ? "member" : "reader" }

    package init?(name: String) {
        guard let role = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = role
    }
}

/// Where a node runs, and what it is for.
package struct MemberProfile: Hashable, Sendable {
    package static let defaultSite = "default"
    package static let nameRule = PlaceName.rule

    package var site: String
    /// Empty if the node names none.
    package var zone: String
    package var role: MemberRole

    package init(site: String = MemberProfile.defaultSite, zone: String = "", role: MemberRole = .member) {
        self.site = site
        self.zone = zone
        self.role = role
    }

    /// Whether a site or a zone may have this name.
    package static func isValid(name: String) -> Bool { PlaceName.isValid(name) }

    package var isValid: Bool { Self.isValid(name: site) && (zone.isEmpty || Self.isValid(name: zone)) }
}
