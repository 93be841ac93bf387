/// The reply is the new lease's id.
package struct GrantLease: Hashable, Sendable {
    package var account: String
    package var holder: String
    package var ttlMilliseconds: UInt64
    /// It travels as the operation's (`MetadataOperation.cause`).
    package var cause: ChangeCause?

    package init(account: String, holder: String, ttlMilliseconds: UInt64) {
        self.account = account
        self.holder = holder
        self.ttlMilliseconds = ttlMilliseconds
    }
}

extension GrantLease: LoggedRequest {
    package typealias Reply = UInt64

    package var change: MetadataChange { .grantLease(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.grantLease, needs: .coordination, body: nil, extraByteCount: 0) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(account)
        encoder.write(holder)
        encoder.writeInteger(ttlMilliseconds)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        account = try decoder.readText()
        holder = try decoder.readText()
        ttlMilliseconds = try decoder.readUInt64()
    }
}
