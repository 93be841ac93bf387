/// One attempt at a client's write that must take effect only once. A class, so that other writes pay for only one word.
package final class RequestAttempt: FieldRecord {
    package let token: IdempotencyToken
    /// 0 for the first attempt.
    package let number: UInt64
    /// The caller's, which pays for the record. It is encoded by what contains the attempt.
    package let account: String?
    /// Whose share of the account it takes, as in `LeaseRecord.user`. It is encoded after the account.
    package let user: String
    /// Of a call in a session: a revision that the client has learned lately. The token then names the slot, with the sequence number
    /// as its `parameters`. 0 for a request id. It is encoded after the user.
    package let ticket: UInt64

    package var isInSession: Bool { ticket != 0 }

    package init(_ token: IdempotencyToken, number: UInt64, account: String? = nil, user: String = "", ticket: UInt64 = 0) {
        precondition(ticket == 0 || account != nil, "a session belongs to an account")
        (self.token, self.number, self.account, self.user, self.ticket) = (token, number, account, user, ticket)
    }

    package func append(to bytes: inout [UInt8]) {
        for field in [token.high, token.low, token.parameters, number] { bytes.appendLittleEndian(field) }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        token = try IdempotencyToken(
            high: reader.readUInt64(bytes), low: reader.readUInt64(bytes), parameters: reader.readUInt64(bytes))
        number = try reader.readUInt64(bytes)
        (account, user, ticket) = (nil, "", 0)
    }

    package static func == (left: RequestAttempt, right: RequestAttempt) -> Bool {
        left.token == right.token && left.number == right.number && left.account == right.account && left.user == right.user
            && left.ticket == right.ticket
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(token) }
}

/// The value of "request/" + token.
package struct RequestRecord: FieldRecord {
    /// A client must begin its retries within this time.
    package static let retentionMilliseconds: UInt64 = 300_000
    /// After a retry, an earlier attempt may still sit in a frozen node.
    package static let retriedRetentionMilliseconds: UInt64 = 7 * 86_400_000
    /// A minute longer than for an id, because a call's ticket may be that old when it begins.
    package static let sessionRetentionMilliseconds: UInt64 = 360_000

    package var expiresMilliseconds: UInt64
    package var parameters: UInt64
    /// Earlier attempts are refused.
    package var attempt: UInt64
    /// To all changes but the checks. Empty: the write has not been made.
    package var replies: [MetadataReply]
    /// Nil: it is the embedding program's, or from before cluster version 14.
    package var account: String?
    package var user = ""
    /// For the slot of a session: the highest ticket of its calls. 0 for a request id.
    package var ticket: UInt64 = 0

    package init(expiresMilliseconds: UInt64, parameters: UInt64, attempt: UInt64 = 0, replies: [MetadataReply] = []) {
        self.expiresMilliseconds = expiresMilliseconds
        self.parameters = parameters
        self.attempt = attempt
        self.replies = replies
    }

    package func append(to bytes: inout [UInt8]) {
        // Enough for replies to puts.
        bytes.reserveCapacity(bytes.count + 160 + 72 * replies.count)
        bytes.appendLittleEndian(expiresMilliseconds)
        bytes.appendLittleEndian(parameters)
        bytes.appendLittleEndian(attempt)
        bytes.appendList(replies)
        guard let account else { return }
        bytes.appendField(account)
        bytes.appendField(user)
        if ticket != 0 { bytes.appendLittleEndian(ticket) }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        expiresMilliseconds = try reader.readUInt64(bytes)
        parameters = try reader.readUInt64(bytes)
        attempt = try reader.readUInt64(bytes)
        replies = try reader.readList(bytes)
        if reader.offset < bytes.byteCount { (account, user) = try (reader.readText(bytes), reader.readText(bytes)) }
        guard reader.offset < bytes.byteCount else { return }
        ticket = try reader.readUInt64(bytes)
        guard ticket != 0 else { throw RecordDamage(reader.record, "a ticket is 0") }
    }

    /// Leaves out the replies and what follows them.
    static func decodeHead(_ bytes: RawSpan) throws(RecordDamage) -> RequestRecord {
        var reader = RecordReader("RequestRecord")
        try reader.readLayoutVersion(1, bytes)
        return try RequestRecord(
            expiresMilliseconds: reader.readUInt64(bytes), parameters: reader.readUInt64(bytes),
            attempt: reader.readUInt64(bytes))
    }
}

/// What a `ReadObject` found, as it is stored. `SmallObject` decodes it.
package struct ReadResult: FieldRecord {
    /// Of all reads of one transaction. Results are part of the replicated state until they are delivered.
    package static let byteCountMax = 1 << 20

    package var versioning: BucketVersioning
    package var versionKey: [UInt8]
    package var record: [UInt8]
    package var hasBody: Bool
    package var manifest: [UInt8]
    package var body: [UInt8]

    package init(
        versioning: BucketVersioning, versionKey: [UInt8], record: [UInt8], hasBody: Bool = false, manifest: [UInt8] = [],
        body: [UInt8] = []
    ) {
        self.versioning = versioning
        self.versionKey = versionKey
        self.record = record
        self.hasBody = hasBody
        self.manifest = manifest
        self.body = body
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(versioning.rawValue)
        bytes.appendField(versionKey)
        bytes.appendField(record)
        bytes.appendFlag(hasBody)
        bytes.appendField(manifest)
        bytes.appendField(body)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        versioning = try reader.readCode(bytes)
        versionKey = try reader.readField(bytes)
        record = try reader.readField(bytes)
        hasBody = try reader.readFlag(bytes)
        manifest = try reader.readField(bytes)
        body = try reader.readField(bytes)
    }
}
