import AccessPolicy

/// What policies would decide, for administrators who ask why somebody may not.
extension Call {
    /// Pairs of an action and a resource in one request.
    static let simulationCountMax = 1000
    /// Of a resource and `ContextEntries` together.
    static let simulatedByteCountMax = 4096
    /// In one answer: bytes of policies times those that they may be compared with. It takes some tenths of a second at worst.
    static let simulationWorkMax = 1 << 30

    func simulateCustomPolicy() throws(IAMError) -> IAMOutcome {
        let identity = try inputPolicies("PolicyInputList")
        guard !identity.isEmpty else { throw .constraint("PolicyInputList", nil, "not be null") }
        return try simulate(Policies(identity: identity), as: nil)
    }

    func simulatePrincipalPolicy(_ source: IAMResource) throws(IAMError) -> IAMOutcome {
        var policies = try directory.policies(of: source)
        policies.identity += try inputPolicies("PolicyInputList")
        return try simulate(policies, as: source)
    }

    private func simulate(_ policies: Policies, as source: IAMResource?) throws(IAMError) -> IAMOutcome {
        var policies = policies
        if let boundary = try inputPolicies("PermissionsBoundaryPolicyInputList").first { policies.boundary = boundary }
        let names = try parameters.texts("ActionNames")
        var resources = try parameters.texts("ResourceArns")
        if resources.isEmpty { resources = ["*"] }
        guard !names.isEmpty else { throw .constraint("ActionNames", nil, "not be null") }
        guard names.count * resources.count <= Self.simulationCountMax else {
            throw .invalidInput("More than \(Self.simulationCountMax) combinations of action and resource")
        }
        let context = try SimulatedContext(parameters, tags: source?.tags ?? [])
        let byteCount = context.byteCount + (resources.map(\.utf8.count).max() ?? 0)
        guard byteCount <= Self.simulatedByteCountMax else {
            throw .invalidInput(
                "ContextEntries and the longest entry of ResourceArns exceed \(Self.simulatedByteCountMax) bytes in total")
        }
        if let text = try parameters.text("ResourcePolicy") {
            let buckets = Set(resources.map(Self.bucket))
            guard let bucket = buckets.first, buckets.count == 1 else {
                throw .invalidInput("ResourcePolicy applies to one bucket, but ResourceArns span \(buckets.count)")
            }
            policies.resource = try compile(text, .bucket(bucket), "ResourcePolicy")
        }
        let principal = try simulatedPrincipal(source, context)
        let owner = try parameters.text("ResourceOwner")?.split(separator: ":", omittingEmptySubsequences: false)
        let resourceAccount = owner.map { String($0.count > 4 ? $0[4] : $0[0]) } ?? account

        var items: [(key: String, item: Request)] = []
        for name in names {
            guard let action = Action(name: name) else { throw .invalidInput("Invalid action: \(name)") }
            for resource in resources {
                let request = Request(
                    principal: principal, action: action, resource: resource, resourceAccount: resourceAccount)
                // In the order of the request, which the texts of these numbers keep.
                items.append(("\(items.count + Self.simulationCountMax)", request))
            }
        }
        let work = (policies.identity.count + 2) * Self.documentByteCountMax * (byteCount + 1)
        let countMax = max(1, Self.simulationWorkMax / work)
        let page = try page(items, countMax: countMax, byteCount: \IAMValue.textByteCount) { request -> IAMValue? in
            let decision =
                self.request.simulator?(request, policies, context.value(of:))
                ?? SimulatedDecision(request, by: policies, context: context.value(of:))
            return decision.answer(request)
        }
        return IAMOutcome(page.answer("EvaluationResults"))
    }

    private static func bucket(_ arn: String) -> String {
        let name = arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false).last ?? ""
        return String(name.prefix { $0 != "/" })
    }

    private func simulatedPrincipal(
        _ source: IAMResource?, _ context: SimulatedContext
    ) throws(IAMError) -> Principal {
        let canonicalID = caller.principal.canonicalID ?? ""
        if let arn = try parameters.text("CallerArn") {
            guard let user = try directory.resource(arn: arn), user.kind == .user, user.account == account else {
                throw .invalidInput("CallerArn must be a user of the account")
            }
            return user.principal(canonicalID: canonicalID)
        }
        switch source?.kind {
        case .user?: return source?.principal(canonicalID: canonicalID) ?? caller.principal
        case .role?: return source?.principal(sessionName: "simulation", canonicalID: canonicalID) ?? caller.principal
        default:
            let name = context.text("aws:username") ?? "simulation"
            return Principal(
                kind: .user, account: account, arn: IAMResource.arn(.user, account: account, path: "/", name: name),
                userID: context.text("aws:userid") ?? "AIDASIMULATION", canonicalID: canonicalID)
        }
    }

    private func inputPolicies(_ name: String) throws(IAMError) -> [Policy] {
        var policies: [Policy] = []
        let texts = try parameters.texts(name)
        guard texts.count <= Self.attachedPolicyCountMax else {
            throw .invalidInput("\(name) has more than \(Self.attachedPolicyCountMax) policies")
        }
        for text in texts {
            policies.append(try compile(text, .identity, "\(name).\(policies.count + 1)"))
        }
        return policies
    }
}

/// `ContextEntries`: what the simulated request would have.
private struct SimulatedContext {
    private var values: [String: ContextValue] = [:]
    private(set) var byteCount = 0
    private let tags: [Tag]

    init(_ parameters: Parameters, tags: [Tag]) throws(IAMError) {
        self.tags = tags
        for entry in parameters.members("ContextEntries", having: "ContextKeyName") {
            let texts = try entry.texts("ContextKeyValues")
            byteCount += texts.reduce(0) { $0 + $1.utf8.count + 1 }
            let isList = try entry.text("ContextKeyType")?.hasSuffix("List") ?? false
            values[try entry.required("ContextKeyName").lowercased()] =
                isList || texts.count != 1 ? .list(texts) : .text(texts[0])
        }
    }

    func text(_ key: String) -> String? {
        if case .text(let text)? = values[key] { text } else { nil }
    }

    func value(of key: ContextKey) -> ContextValue? {
        values[key.text.lowercased()] ?? (key.name == .principalTag ? tags[key.tag] : nil)
    }
}

extension SimulatedDecision {
    fileprivate func answer(_ request: Request) -> IAMValue {
        let verdict =
            switch outcome {
            case .allowed: "allowed"
            case .implicitlyDenied: "implicitDeny"
            case .explicitlyDenied: "explicitDeny"
            }
        let statement = policy.map { policy -> IAMValue in
            ["SourcePolicyId": .text(policy.name), "SourcePolicyType": .text(policy.sourceType)]
        }
        return [
            "EvalActionName": .text(request.action.name), "EvalResourceName": .text(request.resource),
            "EvalDecision": .text(verdict), "MatchedStatements": .list(statement.map { [$0] } ?? []),
            "MissingContextValues": .list(missingKeys.sorted().map { .text($0) }), "Explanation": .text(why),
        ]
    }
}

extension Policy {
    /// Policies are named so that this can be told: see `IAMDirectory.policies(of:)`.
    fileprivate var sourceType: String {
        if name.hasPrefix("arn:aws:iam::aws:") { return "aws-managed" }
        if name.hasPrefix("arn:") { return "user-managed" }
        if case .bucket = kind { return "resource" }
        return ["user", "group", "role"].first { name.hasPrefix("\($0)_") } ?? "none"
    }
}
