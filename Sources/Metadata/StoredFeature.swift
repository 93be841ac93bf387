/// Something new in a record or a document, which members that run an older release could not read.
package enum StoredFeature: Sendable {
    /// Checksums by MD5, SHA-512 and the XXHash family.
    case moreChecksums
    /// Condition keys, actions and spellings in policies that cluster version 8 refuses, and sessions of federated users.
    case widerPolicies
}
