/// A tenant, with its requests on the node that answers.
package struct TenantDocument: Codable, Sendable, Equatable {
    /// A bucket stands for its anonymous callers.
    package static let kinds = ["user", "role", "bucket"]

    package var kind: String
    package var name: String
    /// The list fills it in.
    package var weight: UInt32 = 0
    package var inFlight: Int
    /// Requests that were refused with SlowDown since the node started.
    package var throttled: UInt64

    /// - Parameter label: such as `user:backup`.
    package init(label: String, inFlight: Int = 0, throttled: UInt64 = 0) {
        kind = String(label.prefix { $0 != ":" })
        name = String(label.drop { $0 != ":" }.dropFirst())
        self.inFlight = inFlight
        self.throttled = throttled
    }

    var label: String { "\(kind):\(name)" }
}

/// `GET /tenants`: those that are active, were throttled, or have a weight of their own. The most throttled come first.
package struct TenantListDocument: Codable, Sendable, Equatable {
    package var defaultWeight: UInt32
    package var tenants: [TenantDocument]

    package init(seen: [TenantDocument], weights: [String: UInt32], defaultWeight: UInt32) {
        self.defaultWeight = defaultWeight
        var all: [String: TenantDocument] = [:]
        for tenant in seen { all[tenant.label, default: tenant].weight = defaultWeight }
        for (label, weight) in weights { all[label, default: TenantDocument(label: label)].weight = weight }
        tenants = all.values.sorted { ($1.throttled, $0.label) < ($0.throttled, $1.label) }
    }
}

/// The body of `POST /tenants`.
package struct TenantChange: Encodable, Sendable {
    private enum CodingKeys: CodingKey { case user, role, bucket, weight }

    package var user: String?
    package var role: String?
    package var bucket: String?
    /// Nil restores the default.
    package var weight: UInt64?

    package init() {}

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encodeIfPresent(user, forKey: .user)
        try container.encodeIfPresent(role, forKey: .role)
        try container.encodeIfPresent(bucket, forKey: .bucket)
        try container.encode(weight, forKey: .weight)
    }
}
