import AccessPolicy

/// When an operation leaves an audit line. It must if it changes rights, weakens a protection or destroys more than one object.
package enum AuditRule: Sendable {
    case never
    case always
    /// If what it creates gets grants for others, tags that policies can depend on, or a bucket's ownership or lock setting.
    case ifGranting
    /// If it asks to bypass governance retention.
    case ifBypassing
}

extension ClientRequest {
    package var isAudited: Bool {
        switch operation.row.audit {
        case .never: false
        case .always: true
        case .ifGranting:
            grantsToOthers || replacesTags || objectTags?.isEmpty == false
                || operation == .createBucket && (enablesLock || options[.objectOwnership] != nil)
        case .ifBypassing: bypassesGovernance
        }
    }
}
