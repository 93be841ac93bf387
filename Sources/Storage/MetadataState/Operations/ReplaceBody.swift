package import BodyIdentity

/// Finishes a `BodyMove` that has a user: that version or part gets a new body with the same bytes, and the others keep the old one.
package struct ReplaceBody: Hashable, Sendable {
    package var old: BodyID
    package var user: BodyUser
    package var new: StoredBody
    /// As in `VersionBody.stored`, they reach the log in the operation's header.
    package var holders: [UInt64]

    package init(_ old: BodyID, of user: BodyUser, by new: StoredBody, holders: [UInt64] = []) {
        (self.old, self.user, self.new, self.holders) = (old, user, new, holders)
    }

    var body: VersionBody { .stored(new, holders: holders) }
}

extension ReplaceBody: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .replaceBody(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.replaceBody, needs: .sharedCopies, body: body, extraByteCount: 2048) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(old)
        encoder.write(record: user)
        encoder.write(new.id)
        encoder.writeInteger(new.length)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            decoder.readBodyID(), of: decoder.readRecord(),
            by: StoredBody(id: decoder.readBodyID(), length: decoder.readUInt64()))
    }
}
