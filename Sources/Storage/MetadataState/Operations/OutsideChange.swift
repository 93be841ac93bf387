package import BodyIdentity

/// A change to the records of outside stores (docs/formats/outside-state.md). The reply is 0 unless a case says otherwise.
package enum OutsideChange: Hashable, Sendable {
    /// Adds a store unless the name is taken. Its marker must be in the bucket. Only the first store sets the lineage.
    case register(store: String, id: OutsideID, lineage: OutsideID)
    /// Must be committed before a segment is put. Returns the copy's birth.
    case reserve(BodyID, store: String, lineage: OutsideID, nonce: UInt64, forMove: Bool)
    case renew(OutsideCopy)
    /// Releases the copies that are still reserved, and returns their number. It is safe after an unknown outcome.
    case release([OutsideCopy])
    /// Releases the reservation of a new body, unless the body has been named.
    case discard(BodyID)
    /// Like `release`, for reservations that were last renewed before this time in milliseconds.
    case expire([OutsideCopy], before: UInt64)
    case placeDefault(BodyPlace)
    /// With nil, the bucket follows the default. Ends the bucket's job, and starts a new one if `move` is set.
    case place(bucket: String, BodyPlace?, move: Bool, from: BodyPlace? = nil)
    /// Queues the next page of the bucket's bodies. Returns 1 if more follow.
    case advanceJob(bucket: String)
    /// Makes a whole copy the body's only place, and returns 1. If it is no longer wanted, releases it and returns 0.
    case finishMove(OutsideCopy)
    /// Makes the body local, but keeps its copy. Returns the entry's index.
    case beginReturn(BodyID)
    /// Releases the copy. The holders have applied the entry `begun`, and confirmed afterwards that they keep the file.
    case finishReturn(BodyID, begun: UInt64, holders: [UInt64])
    /// Returns 0 if the change is outdated, and 1 otherwise.
    case lineage(LineageChange)
    /// Removes the records of copies that were released up to the horizon, if the lineage is still ours. Returns their number.
    case forget([OutsideCopy], lineage: OutsideID)
    /// Records that a round has seen a claim in the store, or has made sure that it is gone.
    case noteClaim(OutsideClaim, store: String, exists: Bool)
    /// Acts like `place` and returns 1, if the bucket's own place is still the expected one.
    case amendPlace(bucket: String, BodyPlace?, move: Bool, from: BodyPlace?, expected: BodyPlace?)
}

extension OutsideChange: LoggedRequest {
    package typealias Reply = UInt64

    package var change: MetadataChange { .outside(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        // Moving bodies out is a way to free a disk that is nearly full.
        var (copyCount, priority) = (0, SpacePriority.removing)
        switch self {
        case .release(let copies), .expire(let copies, _), .forget(let copies, _): copyCount = copies.count
        case .reserve(_, _, _, _, let forMove): priority = forMove ? .removing : .ordinary
        case .beginReturn: priority = .ordinary
        case .noteClaim: copyCount = 1
        default: break
        }
        return OperationTraits(.outside, body: nil, extraByteCount: 96 * copyCount, priority: priority)
    }

    func encode(to encoder: inout OperationEncoder) {
        switch self {
        case .register(let store, let id, let lineage):
            encoder.writeInteger(UInt8(1))
            encoder.write(store)
            encoder.write(record: id)
            encoder.write(record: lineage)
        case .reserve(let body, let store, let lineage, let nonce, let forMove):
            encoder.writeInteger(UInt8(2))
            encoder.write(body)
            encoder.write(store)
            encoder.write(record: lineage)
            encoder.writeInteger(nonce)
            encoder.write(forMove)
        case .renew(let copy):
            encoder.writeInteger(UInt8(3))
            encoder.write(record: copy)
        case .release(let copies):
            encoder.writeInteger(UInt8(4))
            encoder.write(list: copies)
        case .discard(let body):
            encoder.writeInteger(UInt8(5))
            encoder.write(body)
        case .expire(let copies, let before):
            encoder.writeInteger(UInt8(6))
            encoder.write(list: copies)
            encoder.writeInteger(before)
        case .placeDefault(let place):
            encoder.writeInteger(UInt8(7))
            encoder.write(record: place)
        case .place(let bucket, let place, let move, let source):
            encoder.writeInteger(UInt8(8))
            encoder.write(bucket)
            encoder.write(optional: place)
            encoder.write(move)
            encoder.write(optional: source)
        case .advanceJob(let bucket):
            encoder.writeInteger(UInt8(9))
            encoder.write(bucket)
        case .finishMove(let copy):
            encoder.writeInteger(UInt8(10))
            encoder.write(record: copy)
        case .beginReturn(let body):
            encoder.writeInteger(UInt8(11))
            encoder.write(body)
        case .finishReturn(let body, let begun, let holders):
            encoder.writeInteger(UInt8(12))
            encoder.write(body)
            encoder.writeInteger(begun)
            encoder.write(list: holders)
        case .lineage(let change):
            encoder.writeInteger(UInt8(13))
            encoder.write(record: change)
        case .forget(let copies, let lineage):
            encoder.writeInteger(UInt8(14))
            encoder.write(list: copies)
            encoder.write(record: lineage)
        case .noteClaim(let claim, let store, let exists):
            encoder.writeInteger(UInt8(15))
            encoder.write(record: claim)
            encoder.write(store)
            encoder.write(exists)
        case .amendPlace(let bucket, let place, let move, let source, let expected):
            encoder.writeInteger(UInt8(16))
            encoder.write(bucket)
            encoder.write(optional: place)
            encoder.write(move)
            encoder.write(optional: source)
            encoder.write(optional: expected)
        }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        switch try decoder.readUInt8() {
        case 1: self = try .register(store: decoder.readText(), id: decoder.readRecord(), lineage: decoder.readRecord())
        case 2:
            self = try .reserve(
                decoder.readBodyID(), store: decoder.readText(), lineage: decoder.readRecord(), nonce: decoder.readUInt64(),
                forMove: decoder.readPresence())
        case 3: self = try .renew(decoder.readRecord())
        case 4: self = try .release(decoder.readList())
        case 5: self = try .discard(decoder.readBodyID())
        case 6: self = try .expire(decoder.readList(), before: decoder.readUInt64())
        case 7: self = try .placeDefault(decoder.readRecord())
        case 8:
            self = try .place(
                bucket: decoder.readText(), decoder.readOptionalRecord(), move: decoder.readPresence(),
                from: decoder.readOptionalRecord())
        case 9: self = try .advanceJob(bucket: decoder.readText())
        case 10: self = try .finishMove(decoder.readRecord())
        case 11: self = try .beginReturn(decoder.readBodyID())
        case 12: self = try .finishReturn(decoder.readBodyID(), begun: decoder.readUInt64(), holders: decoder.readList())
        case 13: self = try .lineage(decoder.readRecord())
        case 14: self = try .forget(decoder.readList(), lineage: decoder.readRecord())
        case 15: self = try .noteClaim(decoder.readRecord(), store: decoder.readText(), exists: decoder.readPresence())
        case 16:
            self = try .amendPlace(
                bucket: decoder.readText(), decoder.readOptionalRecord(), move: decoder.readPresence(),
                from: decoder.readOptionalRecord(), expected: decoder.readOptionalRecord())
        default: throw DecodingError("a change of outside stores is of an unknown kind")
        }
    }
}
