/// The reply is the new lease's id.
package struct GrantLease: Hashable, Sendable {
    package var account: String
    package var holder: String
    package var ttlMilliseconds: UInt64
    /// See `LeaseRecord.user`.
    package var user: String
    /// It travels as the operation's (`MetadataOperation.cause`).
    package var cause: ChangeCause?

    package init(account: String, holder: String, ttlMilliseconds: UInt64, user: String = "") {
        self.account = account
        self.holder = holder
        self.ttlMilliseconds = ttlMilliseconds
        self.user = user
    }
}

extension GrantLease: LoggedRequest {
    package typealias Reply = UInt64

    package var change: MetadataChange { .grantLease(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(user.isEmpty ? .grantLease : .grantUserLease, body: nil, extraByteCount: 0) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(account)
        encoder.write(holder)
        encoder.writeInteger(ttlMilliseconds)
        if !user.isEmpty { encoder.write(user) }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        account = try decoder.readText()
        holder = try decoder.readText()
        ttlMilliseconds = try decoder.readUInt64()
        let hasUser = decoder.changeType == .grantUserLease
        user = hasUser ? try decoder.readText() : ""
        if hasUser, user.isEmpty { throw DecodingError("the user of a lease is empty") }
    }
}
