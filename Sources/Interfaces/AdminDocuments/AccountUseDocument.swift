/// How much an account uses of one of the limits that it has even without a quota (docs/reference/limits.md).
package struct AccountUseDocument: Codable, Sendable, Equatable {
    package var account: String
    package var resource: String
    package var used: UInt64
    package var limit: UInt64

    package init(account: String, resource: String, used: UInt64, limit: UInt64) {
        (self.account, self.resource, self.used, self.limit) = (account, resource, used, limit)
    }

    package var usedPercent: UInt64 { limit == 0 ? 100 : UInt64(clamping: UInt128(used) * 100 / UInt128(limit)) }
}
