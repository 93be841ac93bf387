/// The autopilot's plan. As the body of `POST /autopilot/plan`, what is omitted keeps its value.
package struct PlanDocument: Codable, Sendable, Equatable {
    /// By site.
    package var voters: [String: Int]?
    /// In order of preference.
    package var leaderSites: [String]?
    package var replaceAfterMs: UInt64?
    package var reapAfterMs: UInt64?
    package var reapReadersAfterMs: UInt64?
    package var stableAfterMs: UInt64?
    package var replaceEveryMs: UInt64?
    package var slowAfterMs: UInt64?

    package init() {}
}

/// `GET /autopilot`.
package struct AutopilotDocument: Codable, Sendable, Equatable {
    package enum State: String, Codable, Sendable { case off, active, paused }

    package struct Decision: Codable, Sendable, Equatable {
        package var time: String
        package var text: String

        package init(time: String, text: String) {
            self.time = time
            self.text = text
        }
    }

    package var state: State
    /// What it will do next and why, in words.
    package var next: String
    package var plan: PlanDocument?
    /// Whether each site has as many living voters as the plan says.
    package var planMet: Bool?
    /// Nil during a pause without an end.
    package var pausedUntil: String?
    package var spares: [UInt64] = []
    package var slowNode: UInt64?
    /// The newest first.
    package var decisions: [Decision] = []

    package init(state: State, next: String) {
        self.state = state
        self.next = next
    }
}

/// The body of `POST /autopilot/tokens`.
package struct JoinTokenRequest: Codable, Sendable, Equatable {
    package var role: String
    package var site: String?
    package var expiresMs: UInt64?
    package var maxNodes: UInt64?

    package init(role: String, site: String?, expiresMs: UInt64?, maxNodes: UInt64?) {
        self.role = role
        self.site = site
        self.expiresMs = expiresMs
        self.maxNodes = maxNodes
    }
}

/// What a join token allows.
package struct JoinTokenDocument: Codable, Sendable, Equatable {
    /// It does not repeat what was given, which may be the secret.
    package static let idHint = "A token's id has 12 hexadecimal digits; `rustfs-admin autopilot tokens` lists them."

    package static func isID(_ text: Substring) -> Bool {
        text.utf8.count == 12 && text.allSatisfy { $0.isASCII && $0.isHexDigit }
    }

    package var id: String
    package var role: String
    /// Nil: any.
    package var site: String?
    package var expires: String
    package var expired: Bool
    package var maxNodes: UInt64
    /// Current members that joined with it.
    package var nodes: Int
    /// The secret. Only the answer that creates the token has it.
    package var token: String?

    package init(id: String, role: String, site: String?, expires: String, expired: Bool, maxNodes: UInt64, nodes: Int) {
        self.id = id
        self.role = role
        self.site = site
        self.expires = expires
        self.expired = expired
        self.maxNodes = maxNodes
        self.nodes = nodes
    }
}

/// `GET /autopilot/tokens`.
package struct JoinTokenListDocument: Codable, Sendable, Equatable {
    package var tokens: [JoinTokenDocument]

    package init(tokens: [JoinTokenDocument]) {
        self.tokens = tokens
    }
}

/// The answer to `POST /join`.
package struct JoinDocument: Codable, Sendable, Equatable {
    package var id: UInt64
    package var clusterId: String
    /// `member` or `reader`.
    package var role: String
    package var site: String
    package var members: [NewNodeRequest]

    package init(id: UInt64, clusterId: String, role: String, site: String, members: [NewNodeRequest]) {
        self.id = id
        self.clusterId = clusterId
        self.role = role
        self.site = site
        self.members = members
    }
}
