import Crypto
package import MetadataState

/// The twelve digits by which policies name an account: made of its canonical id, so that every node knows them.
package struct AccountID: Sendable, Hashable {
    package let text: String

    package init(of owner: Owner) {
        let number = SHA256.hash(data: Array(owner.canonicalID.utf8)).prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        let digits = String(number % 1_000_000_000_000)
        text = String(repeating: "0", count: 12 - digits.utf8.count) + digits
    }
}
