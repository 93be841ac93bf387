import AccessPolicy

/// Documents as they are put.
extension Call {
    /// AWS allows a managed policy 6,144 characters without blanks, which it does not count.
    static let documentByteCountMax = 10_240

    func policyDocument(_ name: String = "PolicyDocument") throws(IAMError) -> String {
        let text = try parameters.required(name)
        _ = try compile(text, .identity, name)
        return text
    }

    func compile(_ text: String, _ kind: Policy.Kind, _ name: String) throws(IAMError) -> Policy {
        guard text.utf8.count <= Self.documentByteCountMax else {
            throw .limitExceeded("Cannot exceed quota for PolicySize: \(Self.documentByteCountMax)")
        }
        // A simulation stores nothing, and may be asked what a stored policy does.
        let isStored = action != .simulateCustomPolicy && action != .simulatePrincipalPolicy
        let policy: Policy
        do throws(MalformedPolicy) {
            policy = try Policy(Array(text.utf8), kind: kind, name: name)
            if isStored { try policy.checkIsEvaluated(issuers: request.issuers) }
        } catch { throw .malformedPolicy(error.description) }
        return policy
    }

    /// The answer with the field `Warnings`, if the identity policy deserves any. AWS has no such field, and its clients ignore it.
    func warning(of text: String, in answer: IAMValue) -> IAMValue {
        let warnings = (try? Policy(Array(text.utf8), kind: .identity, name: ""))?.warnings(issuers: request.issuers) ?? []
        guard !warnings.isEmpty, case .fields(let fields) = answer else { return answer }
        return .fields(fields + [IAMValue.Field(name: "Warnings", value: .list(warnings.map { .text($0) }))])
    }

    /// Who may assume the role. All who are named must exist.
    func setTrustPolicy(of role: inout IAMResource, _ name: String) throws(IAMError) {
        role.trustPolicy = try parameters.required(name)
        role.trustedIDs = try directory.principalIDs(in: try compile(role.trustPolicy, .roleTrust, name))
    }

    /// Of a user or a role.
    func boundary() throws(IAMError) -> String? {
        try parameters.text("PermissionsBoundary").map { arn throws(IAMError) in try findPolicy(arn).arn }
    }

    func putBoundary(_ resource: inout IAMResource) throws(IAMError) {
        resource.boundary = try findPolicy(try parameters.required("PermissionsBoundary")).arn
    }

    func deleteBoundary(_ resource: inout IAMResource) throws(IAMError) {
        resource.boundary = nil
    }
}

/// Inline policies of users, groups and roles.
extension Call {
    func putPolicy(_ resource: IAMResource) throws(IAMError) -> IAMOutcome {
        var resource = resource
        let name = try parameters.required("PolicyName")
        let text = try policyDocument()
        if let index = resource.documents.firstIndex(where: { $0.name == name }) {
            resource.documents[index].text = text
        } else {
            resource.documents.append(IAMResource.Document(name: name, text: text, createdAt: now))
        }
        let byteCount = resource.documents.reduce(0) { $0 + $1.text.utf8.count }
        // The root user can add something short all the same, to disable whoever has filled it. Nobody else can fill that room.
        let isRoomNeeded = caller.principal.kind == .root && text.utf8.count <= 256
        guard isRevoking || byteCount <= Self.documentByteCountMax + (isRoomNeeded ? 1024 : 0) else {
            let owner = "\(resource.kind.rawValue) \(resource.name)"
            throw .limitExceeded("Maximum policy size of \(Self.documentByteCountMax) bytes exceeded for \(owner)")
        }
        return IAMOutcome(warning(of: text, in: [:]), [try saved(resource)])
    }

    func getPolicy(_ resource: IAMResource) throws(IAMError) -> IAMOutcome {
        let document = resource.documents[try inlineIndex(resource)]
        let answer: IAMValue = [
            "\(resource.kind.title)Name": .text(resource.name), "PolicyName": .text(document.name),
            "PolicyDocument": .text(document.text.percentEncoded),
        ]
        return IAMOutcome(warning(of: document.text, in: answer))
    }

    func deletePolicy(_ resource: inout IAMResource) throws(IAMError) {
        resource.documents.remove(at: try inlineIndex(resource))
    }

    func listPolicies(_ resource: IAMResource) throws(IAMError) -> IAMOutcome {
        IAMOutcome(try page(resource.documents.map { ($0.name, $0.name) }) { .text($0) }.answer("PolicyNames"))
    }

    private func inlineIndex(_ resource: IAMResource) throws(IAMError) -> Int {
        let name = try parameters.required("PolicyName")
        guard let index = resource.documents.firstIndex(where: { $0.name == name }) else {
            throw .noSuchEntity("The \(resource.kind.rawValue) policy with name \(name) cannot be found.")
        }
        return index
    }
}

/// Managed policies of users, groups and roles.
extension Call {
    /// As on AWS. With those of ten groups a user has up to 110, and each request looks at all of them.
    static let attachedPolicyCountMax = 10

    func attachPolicy(_ resource: IAMResource) throws(IAMError) -> IAMOutcome {
        var resource = resource
        let arn = try findPolicy(try parameters.required("PolicyArn")).arn
        guard !resource.attachedPolicies.contains(arn) else { return IAMOutcome() }
        guard resource.attachedPolicies.count < Self.attachedPolicyCountMax else {
            throw .limitExceeded("Cannot exceed quota for PoliciesPer\(resource.kind.title): \(Self.attachedPolicyCountMax)")
        }
        resource.attachedPolicies.append(arn)
        return IAMOutcome([:], [try saved(resource)])
    }

    func detachPolicy(_ resource: inout IAMResource) throws(IAMError) {
        let arn = try parameters.required("PolicyArn")
        guard let index = resource.attachedPolicies.firstIndex(of: arn) else {
            let owner = "\(resource.kind.rawValue) \(resource.name)"
            throw .noSuchEntity("Policy \(try findPolicy(arn).arn) is not attached to \(owner).")
        }
        resource.attachedPolicies.remove(at: index)
    }

    func listAttachedPolicies(_ resource: IAMResource) throws(IAMError) -> IAMOutcome {
        let prefix = try parameters.text("PathPrefix") ?? "/"
        let page = try page(resource.attachedPolicies.map { ($0, $0) }) { arn throws(IAMError) in
            let policy = try findPolicy(arn)
            return policy.path.hasPrefix(prefix) ? policy.attachedAnswer : nil
        }
        return IAMOutcome(page.answer("AttachedPolicies"))
    }
}

extension IAMResource {
    var attachedAnswer: IAMValue { ["PolicyName": .text(name), "PolicyArn": .text(arn)] }
}
