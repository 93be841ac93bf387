/// A quota and its use, which is counted only while there is a limit.
package struct QuotaDocument: Codable, Sendable, Equatable {
    package enum Scope: String, Codable, Sendable { case bucket, account }

    package var scope: Scope
    package var name: String
    package var maxBytes: UInt64?
    package var maxObjects: UInt64?
    package var usedBytes: UInt64?
    package var usedObjects: UInt64?
    /// The allowance that an operator has chosen, if any.
    package var maxMetadataBytes: UInt64?
    /// The allowance in force. It applies to the metadata and, separately, to an account's lasting request records.
    package var allowanceBytes: UInt64?
    package var usedMetadataBytes: UInt64?
    package var usedRequestBytes: UInt64?
    /// True while `usedMetadataBytes` lacks what was there before the allowance.
    package var counting: Bool?

    package init(_ scope: Scope, _ name: String) { (self.scope, self.name) = (scope, name) }

    /// Of the limit that is closest to being reached, rounded down. A limit of 0 is always fully used.
    package var usedPercent: UInt64 {
        func percent(_ used: UInt64?, of limit: UInt64?) -> UInt64 {
            guard let used, let limit else { return 0 }
            return limit == 0 ? 100 : UInt64(clamping: UInt128(used) * 100 / UInt128(limit))
        }
        return max(
            percent(usedBytes, of: maxBytes), percent(usedObjects, of: maxObjects),
            percent(usedMetadataBytes, of: allowanceBytes), percent(usedRequestBytes, of: allowanceBytes))
    }
}

/// `GET /quotas`.
package struct QuotaListDocument: Codable, Sendable {
    package var quotas: [QuotaDocument]

    package init(quotas: [QuotaDocument]) { self.quotas = quotas }
}

/// `POST /quotas`.
package struct QuotaChange: Encodable, Sendable {
    package struct Limit: Sendable {
        package static let valueMax = UInt64(Int64.max)

        /// Nil: unlimited.
        package var value: UInt64?

        package init(_ value: UInt64?) { self.value = value }
    }

    private enum Key: CodingKey { case bucket, account, maxBytes, maxObjects, maxMetadataBytes }

    package var scope: QuotaDocument.Scope
    package var name: String
    /// Nil: it stays as it is.
    package var bytes: Limit?
    package var objects: Limit?
    /// A limit without a value restores the default.
    package var metadata: Limit?

    package init(_ scope: QuotaDocument.Scope, _ name: String, bytes: Limit?, objects: Limit?) {
        (self.scope, self.name, self.bytes, self.objects) = (scope, name, bytes, objects)
    }

    package func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: Key.self)
        try fields.encode(name, forKey: scope == .bucket ? .bucket : .account)
        if let bytes { try fields.encode(bytes.value, forKey: .maxBytes) }
        if let objects { try fields.encode(objects.value, forKey: .maxObjects) }
        if let metadata { try fields.encode(metadata.value, forKey: .maxMetadataBytes) }
    }
}
