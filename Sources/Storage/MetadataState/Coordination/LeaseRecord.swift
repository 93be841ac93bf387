package enum LeaseLimits {
    /// From a second, which is about the length of an election, to 30 days.
    package static let ttlMilliseconds: ClosedRange<UInt64> = 1000...30 * 86_400_000
    /// The leader keeps about 100 bytes in memory for each lease.
    package static let countPerAccountMax: UInt64 = 200_000
    /// With all of the user's keys and sessions, so that the account's other users still get leases.
    package static let countPerUserMax: UInt64 = 50_000
    /// A deleted user's lease that is no longer than this runs out by itself, because its holder may still be working under a lock.
    package static let orphanedMillisecondsMax: UInt64 = 60_000
    /// Of one lease, because one log entry deletes them all.
    package static let objectCountMax: UInt64 = 1000
}

/// The value of "lease/" + id. When it was last kept alive is known only to the `LeaseKeeper`.
package struct LeaseRecord: FieldRecord {
    /// The `user` of all federated users of a root user, who have no access record.
    package static let guestsOfRoot = "*"

    /// The canonical id of the holder's account.
    package var account: String
    package var holder: String
    package var ttlMilliseconds: UInt64
    /// The `LeaseClock` at its grant, or at the last keep-alive that went through the log.
    package var confirmedAt: UInt64
    package var objectCount: UInt64
    /// The key of the access record of the user or role that the lease counts against and ends with. Empty for a root user, for
    /// the library, and below cluster version 14.
    package var user = ""

    package init(account: String, holder: String, ttlMilliseconds: UInt64, confirmedAt: UInt64, objectCount: UInt64 = 0) {
        self.account = account
        self.holder = holder
        self.ttlMilliseconds = ttlMilliseconds
        self.confirmedAt = confirmedAt
        self.objectCount = objectCount
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(account)
        bytes.appendField(holder)
        bytes.appendLittleEndian(ttlMilliseconds)
        bytes.appendLittleEndian(confirmedAt)
        bytes.appendLittleEndian(objectCount)
        if !user.isEmpty { bytes.appendField(user) }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        account = try reader.readText(bytes)
        holder = try reader.readText(bytes)
        ttlMilliseconds = try reader.readUInt64(bytes)
        confirmedAt = try reader.readUInt64(bytes)
        objectCount = try reader.readUInt64(bytes)
        guard reader.offset < bytes.byteCount else { return }
        user = try reader.readText(bytes)
        if user.isEmpty { throw RecordDamage("LeaseRecord", "its user is empty") }
    }
}

/// A lease, and who asks for it. To anybody else the lease does not exist. A class, so that writes without one pay for only one word.
package final class LeaseReference: FieldRecord {
    package let id: UInt64
    /// Empty: any account, for administrators.
    package let account: String
    /// Empty: any holder in the account.
    package let holder: String

    package init(_ id: UInt64, account: String, holder: String) { (self.id, self.account, self.holder) = (id, account, holder) }

    package func mayUse(_ lease: LeaseRecord) -> Bool {
        (account.isEmpty || account == lease.account) && (holder.isEmpty || holder == lease.holder)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(id)
        bytes.appendField(account)
        bytes.appendField(holder)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        (id, account, holder) = try (reader.readUInt64(bytes), reader.readText(bytes), reader.readText(bytes))
    }

    package static func == (left: LeaseReference, right: LeaseReference) -> Bool {
        (left.id, left.account, left.holder) == (right.id, right.account, right.holder)
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(id) }
}

/// The value of "leased/" + lease + bucket id + key: the key's current object is attached to the lease.
package struct LeasedObject: FieldRecord {
    package var bucket: String
    package var key: [UInt8]

    package init(bucket: String, key: [UInt8]) {
        self.bucket = bucket
        self.key = key
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(bucket)
        bytes.appendField(key)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        bucket = try reader.readText(bytes)
        key = try reader.readField(bytes)
    }
}

/// The value of "lease-clock": who keeps the leases, and how much time has certainly passed under the earlier keepers.
///
/// A keeper may renew a lease in memory only after the log has confirmed the lease in its epoch. So a lease that was last confirmed
/// in an earlier epoch has not been renewed since that epoch ended, and it runs down however often the leader changes.
package struct LeaseClock: FieldRecord {
    /// Forgetting the start of an epoch only makes some leases last longer.
    private static let startCountMax = 256

    /// Identifies the keeper's claim. 0: there is no keeper.
    package var epoch: UInt64
    /// It runs no faster than real time, and stands still while no lease needs it.
    package var milliseconds: UInt64
    /// `milliseconds` at the start of each epoch, ascending.
    package var starts: [UInt64]

    package init(epoch: UInt64 = 0, milliseconds: UInt64 = 0, starts: [UInt64] = []) {
        self.epoch = epoch
        self.milliseconds = milliseconds
        self.starts = starts
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(epoch)
        bytes.appendLittleEndian(milliseconds)
        bytes.appendList(starts)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        epoch = try reader.readUInt64(bytes)
        milliseconds = try reader.readUInt64(bytes)
        starts = try reader.readList(bytes)
    }

    mutating func begin(epoch: UInt64) {
        self.epoch = epoch
        milliseconds += 1
        starts.append(milliseconds)
        guard starts.count > Self.startCountMax else { return }
        // The one goes that leaves the smallest gap for its age, so every lease keeps most of its age after any number of epochs.
        var (densest, densityMax): (Int, UInt64) = (1, 0)
        for index in 1..<starts.count - 1 {
            let density = (milliseconds &- starts[index + 1]) / max(1, starts[index + 1] &- starts[index - 1])
            if density > densityMax { (densest, densityMax) = (index, density) }
        }
        starts.remove(at: densest)
    }

    package var start: UInt64 { starts.last ?? 0 }

    /// Whether the present keeper may renew it without the log.
    package func isConfirmed(_ lease: LeaseRecord) -> Bool { lease.confirmedAt >= start }

    /// For how long the lease had certainly not been renewed when this epoch began.
    package func age(of lease: LeaseRecord) -> UInt64 { start - min(start, starts.first { $0 > lease.confirmedAt } ?? start) }
}
