package import AccessPolicy
package import Fairness

extension Tenant {
    /// Sessions count towards the role or user behind them, so that more sessions bring no greater share.
    /// - Returns: nil for the root user of an account.
    package init?(_ principal: Principal) {
        let kind: Kind
        let arn: String
        switch principal.kind {
        case .user: (kind, arn) = (.user, principal.arn ?? "")
        case .roleSession(let role): (kind, arn) = (.role, role)
        case .federatedUser(let issuer, _): (kind, arn) = (.user, issuer)
        case .root, .anonymous, .webIdentity, .service: return nil
        }
        guard let slash = arn.utf8.lastIndex(of: UInt8(ascii: "/")) else { return nil }
        self.init(kind, String(arn[arn.utf8.index(after: slash)...]), account: principal.account ?? "")
    }
}
