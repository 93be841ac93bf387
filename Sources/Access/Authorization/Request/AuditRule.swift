import AccessPolicy

/// When an operation leaves an audit line. It must if it changes rights, weakens a protection or destroys more than one object.
package enum AuditRule: Sendable {
    case never
    case always
    /// If what it creates gets grants for others, less than the default retention, or a bucket's ownership or lock setting.
    /// Also if it replaces an existing object's tags, on which policies can depend.
    case ifGranting
    /// If it asks to bypass governance retention.
    case ifBypassing
}

extension ClientRequest {
    /// Whether it gives a new object a retention. The bucket's default then decides if it is audited.
    package var choosesRetention: Bool {
        mentionsProtection && operation.row.audit == .ifGranting && options[.objectLockMode] != nil
    }

    private var copiesOntoItself: Bool { options[.copySource] == "\(bucket)/\(String(decoding: key, as: UTF8.self))" }

    /// Whether it may need an audit line.
    package var isAudited: Bool { isAuditedInAnyBucket || choosesRetention }

    package var isAuditedInAnyBucket: Bool {
        switch operation.row.audit {
        case .never: false
        case .always: true
        case .ifGranting:
            grantsToOthers || replacesTags && copiesOntoItself
                || operation == .createBucket && (enablesLock || options[.objectOwnership] != nil)
        case .ifBypassing: bypassesGovernance
        }
    }
}
