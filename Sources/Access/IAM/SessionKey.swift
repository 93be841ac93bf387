/// The lasting access key from which a session comes, directly or through other sessions. The session works only while that key does.
///
/// A token carries it as a tag, like `SessionOrigin`.
package struct SessionKey: Equatable, Sendable {
    static let tagKey = "#key"

    let id: String
    /// Tells the key from a later one with the same id.
    private let mark: UInt64

    var tag: Tag { Tag(key: Self.tagKey, value: "\(mark) \(id)") }

    /// - Parameter secretDigest: a hash of the secret key, or the sealed secret key, which ends with one.
    package init(id: String, secretDigest: [UInt8]) {
        self.id = id
        mark = secretDigest.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    init(_ key: AccessKey) { self.init(id: key.id, secretDigest: key.sealedSecret) }

    /// Nil for a web identity, and for a token of an earlier release.
    init?(_ session: Session) throws(IAMError) {
        guard let tag = session.tags.first(where: { $0.key == Self.tagKey }) else { return nil }
        let digits = tag.value.utf8.prefix { $0 != UInt8(ascii: " ") }
        guard let mark = UInt64(String(decoding: digits, as: UTF8.self)) else { throw .invalidToken }
        self.mark = mark
        id = String(decoding: tag.value.utf8.dropFirst(digits.count + 1), as: UTF8.self)
    }
}
