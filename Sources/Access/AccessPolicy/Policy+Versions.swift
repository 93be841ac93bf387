import TextFormats

/// A node that cannot load a stored policy fails every request that the policy concerns. So what a release has added is stored only when
/// all members of the cluster have it.
extension Policy {
    /// The first thing in it that nodes of cluster version 8 refuse or evaluate differently; nil: they read it as this one does.
    package var newerThanVersion8: String? {
        if hasMinIOID { return "the field ID" }
        for statement in statements {
            if let found = statement.newerThanVersion8(in: kind) { return found }
        }
        return nil
    }

    /// The same for cluster version 10. It matters only for a bucket's policy, because the others may name unknown actions.
    package var newerThanVersion10: String? {
        let added: [Action?] = [.readReleasedBodies, .acknowledgeReleasedBodies]
        return statements.flatMap(\.actionNames).first { added.contains(Action(name: $0)) }.map { "the action \($0)" }
    }
}

extension Statement {
    fileprivate func newerThanVersion8(in kind: Policy.Kind) -> String? {
        if kind == .identity, let id, !id.utf8.allSatisfy({ $0.isLetterOrDigit }) { return "the Sid \(id)" }
        if let name = actionNames.first(where: Self.isNew(action:)) { return "the action \(name)" }
        var rest = self
        rest.conditions.removeAll(where: \.isWithoutSecondFactor)
        for key in rest.keys {
            switch key {
            case .known: continue
            case .absent: return "a condition key that is always absent here"
            case .asked(let key): if isNew(key, in: kind) { return "the condition key \(key.text)" }
            }
        }
        return nil
    }

    private static func isNew(action name: String) -> Bool {
        switch Action(name: name) {
        case .forceDeleteBucket?, .getBucketQOS?, .listenBucketNotification?, .listenNotification?, .putBucketQOS?,
            .putObjectFanOut?, .readReleasedBodies?, .acknowledgeReleasedBodies?,
            .resetBucketReplicationState?:
            true
        case .some: false
        // Patterns and actions of other services have always been accepted.
        case nil: !name.hasWildcards && Action.Service.allCases.contains { name.lowercased().hasPrefix("\($0.rawValue):") }
        }
    }

    private func isNew(_ key: ContextKey, in kind: Policy.Kind) -> Bool {
        switch key.name {
        case .contentSHA256, .federatedProvider, .locationConstraint, .objectLockLegalHold, .objectLockMode,
            .objectLockRemainingRetentionDays, .objectLockRetainUntilDate, .requestedRegion, .signatureAge, .tlsVersion:
            return true
        // It was false for lasting keys, where it is absent now.
        case .multiFactorAuthPresent: return true
        case .requestTag, .tagKeys: return kind != .identity && kind != .roleTrust
        case .existingObjectTag: return !Action.allCases.contains { $0.isOnExistingObject && actions.contains($0) }
        case .claim:
            // Only the token had claims, never the session, and an issuer needed a dot in its host.
            let host = key.text.prefix { $0 != ":" }
            return kind != .roleTrust || actions.contains(.assumeRole) || !(host.contains(".") || host == "saml")
        default: return false
        }
    }
}

extension Condition {
    /// `BoolIfExists` with `aws:MultiFactorAuthPresent` false, which holds whether the key is false or absent.
    fileprivate var isWithoutSecondFactor: Bool {
        guard case .flags([false]) = test else { return false }
        return ifExists && quantifier == nil && key == .asked(ContextKey(.multiFactorAuthPresent))
    }
}
