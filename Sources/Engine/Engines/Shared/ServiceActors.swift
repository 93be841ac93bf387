package import MetadataState

/// The actors that are no client. The state machine knows them by their parentheses, and exempts them from the limit on buckets.
extension ChangeCause {
    package static var bootstrap: ChangeCause { ChangeCause(actor: "(bootstrap)") }
    package static var readThrough: ChangeCause { ChangeCause(actor: "(read-through)") }

    /// Every record of a rewind repeats the name, and a certificate's subject can have any length.
    private static var nameByteCountMax: Int { 1024 }

    /// - Parameter name: nil if the operator's credentials name nobody.
    package static func administrator(_ name: String?, means: Means = .put) -> ChangeCause {
        let suffix = name.map { ": " + String(decoding: $0.utf8.prefix(nameByteCountMax), as: UTF8.self) } ?? ""
        return ChangeCause(actor: "(administrator\(suffix))", means: means)
    }

    package var isAdministrator: Bool { actor.hasPrefix("(administrator") }
}

extension BucketReference {
    /// For changes to any account's bucket that no client has requested.
    package init(name: String, changedBy cause: ChangeCause) {
        self.init(name: name, requiredOwner: nil)
        self.cause = cause
    }
}
