import Synchronization

/// What a piece of work asks of a `FairQueue`.
package struct Claim: Sendable {
    /// Work with the same tenant is served in order.
    package let tenant: String
    package let weight: Int
    /// In the unit of the queue's capacity. Positive.
    package var cost: Int
    /// The memory that it holds while it waits.
    package var byteCount = 0

    package init(tenant: String = "", weight: Int = Tenant.defaultWeight, cost: Int = 1) {
        (self.tenant, self.weight, self.cost) = (tenant, max(1, weight), cost)
    }
}

/// The weights that the operator has set, for all queues of a node. Any thread may use it.
package final class TenantWeights: Sendable {
    private let weights = Mutex<[String: Int]>([:])

    package init() {}

    /// - Parameter weights: by `Tenant.label`, and also by the ids of those users and roles, because an engine knows only ids.
    package func set(_ weights: [String: Int]) { self.weights.withLock { $0 = weights } }

    /// - Parameter tenant: a label or an id.
    package func claim(of tenant: String, cost: Int = 1) -> Claim {
        Claim(tenant: tenant, weight: weights.withLock { $0[tenant] } ?? Tenant.defaultWeight, cost: cost)
    }

    /// - Parameter actor: an id, which for a session continues with a colon and its name. All sessions of a role are one tenant.
    package func claim(ofActor actor: String, cost: Int) -> Claim {
        claim(of: String(decoding: actor.utf8.prefix { $0 != UInt8(ascii: ":") }, as: UTF8.self), cost: cost)
    }
}

/// Pieces of work, and the sum of their costs.
package struct Load: Sendable {
    package var count = 0
    package var cost = 0

    mutating func add(cost: Int) { (count, self.cost) = (count + 1, self.cost + cost) }
    mutating func remove(cost: Int) { (count, self.cost) = (count - 1, self.cost - cost) }
}
