package import BodyIdentity

/// The keys in `system` of docs/formats/outside-state.md.
extension KeySchema {
    package static let outside = Array("outside".utf8)
    package static let copyPrefix = Array("outside/copy/".utf8)
    package static let reservedCopyPrefix = Array("outside/reserved/".utf8)
    package static let releasedCopyPrefix = Array("outside/released/".utf8)
    package static let placementPrefix = Array("outside/place/".utf8)
    package static let movePrefix = Array("outside/move/".utf8)
    package static let claimPrefix = Array("outside/claim/".utf8)

    package static func placement(of bucket: BucketID) -> [UInt8] { numbered(placementPrefix, bucket.value) }
    package static func move(of id: BodyID, for user: BodyUser? = nil) -> [UInt8] {
        movePrefix + body(id) + (user?.encode() ?? [])
    }

    package static func record(of copy: OutsideCopy, behind prefix: [UInt8] = copyPrefix) -> [UInt8] {
        numbered(numbered(prefix + body(copy.body), copy.birth), copy.nonce)
    }

    static func copies(of id: BodyID) -> (start: [UInt8], end: [UInt8]) {
        let start = copyPrefix + body(id)
        return (start, start + [UInt8](repeating: 0xFF, count: 17))
    }

    static func releasedCopies(in store: String) -> [UInt8] { releasedCopyPrefix + Array("\(store)/".utf8) }

    static func notedClaims(in store: String) -> [UInt8] { claimPrefix + Array("\(store)/".utf8) }
    static func note(of claim: OutsideClaim, in store: String) -> [UInt8] { notedClaims(in: store) + claim.encode() }

    /// Where a record is repeated, so that the collector need not read the live ones.
    package static func queueEntry(of record: CopyRecord) -> [UInt8]? {
        switch record.phase {
        case .live: nil
        case .reserved, .reservedForMove: Self.record(of: record.copy, behind: reservedCopyPrefix)
        case .released: Self.record(of: record.copy, behind: numbered(releasedCopies(in: record.copy.store), record.release))
        }
    }
}
