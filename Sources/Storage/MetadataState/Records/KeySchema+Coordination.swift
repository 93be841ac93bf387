import Crypto

/// The keys in `system` of docs/formats/coordination.md.
extension KeySchema {
    package static let coordination = Array("coordination".utf8)
    package static let leaseClock = Array("lease-clock".utf8)
    package static let leasePrefix = Array("lease/".utf8)
    package static let leaseCountPrefix = Array("leases/".utf8)
    package static let leasedPrefix = Array("leased/".utf8)
    package static let externalPrefix = Array("external/".utf8)
    package static let releaseQueuePrefix = Array("releases/".utf8)
    package static let releasedPrefix = Array("released/".utf8)
    package static let requestPrefix = Array("request/".utf8)
    package static let sessionPagePrefix = Array("session-page/".utf8)
    package static let sessionHorizon = Array("session-horizon".utf8)

    package static func lease(_ id: UInt64) -> [UInt8] { numbered(leasePrefix, id) }
    package static func leaseCount(of account: String) -> [UInt8] { leaseCountPrefix + account.utf8 }
    package static func leaseCount(of account: String, user: String) -> [UInt8] { leaseCount(of: "\(account)\0\(user)") }

    /// What the keys of a lease's objects begin with.
    package static func leased(_ id: UInt64) -> [UInt8] { numbered(leasedPrefix, id) }
    package static func leased(_ id: UInt64, _ bucket: BucketID, _ key: [UInt8]) -> [UInt8] {
        numbered(leased(id), bucket.value) + key
    }

    package static func external(_ description: [UInt8], of account: String) -> [UInt8] {
        hashed(externalPrefix, account, description)
    }

    package static func releaseQueue(of bucket: String, _ account: String) -> [UInt8] {
        hashed(releaseQueuePrefix, account, Array(bucket.utf8))
    }

    package static func released(_ id: UInt64, in queue: [UInt8]) -> [UInt8] {
        numbered(releasedPrefix + queue.dropFirst(releaseQueuePrefix.count), id)
    }

    static func releaseQueue(holding released: [UInt8]) -> [UInt8] {
        releaseQueuePrefix + released.dropFirst(releasedPrefix.count).dropLast(8)
    }

    /// A page takes the key of the one that leaves the ring.
    package static func sessionPage(_ number: UInt64) -> [UInt8] {
        numbered(sessionPagePrefix, number % UInt64(RecentCalls.pageCountMax))
    }

    package static func request(_ token: IdempotencyToken) -> [UInt8] { request(slot: token.slot) }

    static func request(slot: UInt128) -> [UInt8] {
        let prefix = requestPrefix
        return [UInt8](byteCountMax: prefix.count + 16) { key in
            key.append(copying: prefix.span)
            key.appendBigEndian(slot)
        }
    }

    /// The number in the last eight bytes.
    static func number(ending key: some Collection<UInt8>) -> UInt64 { key.reduce(0) { $0 << 8 | UInt64($1) } }

    static func numbered(_ prefix: [UInt8], _ number: UInt64) -> [UInt8] {
        [UInt8](byteCountMax: prefix.count + 8) { key in
            key.append(copying: prefix.span)
            key.appendBigEndian(number)
        }
    }

    private static func hashed(_ prefix: [UInt8], _ account: String, _ name: [UInt8]) -> [UInt8] {
        let bytes = [UInt8](byteCountMax: 4 + account.utf8.count + name.count) { room in
            room.appendLittleEndian(UInt32(account.utf8.count))
            room.append(copying: account)
            room.append(copying: name.span)
        }
        // A digest has 32 bytes.
        return unsafe SHA256.hash(data: bytes).withUnsafeBytes { (digest: UnsafeRawBufferPointer) -> [UInt8] in
            [UInt8](byteCountMax: prefix.count + 16) { key in
                key.append(copying: prefix.span)
                unsafe key.append(bytes: UnsafeRawBufferPointer(rebasing: digest[..<16]))
            }
        }
    }
}

extension LeaseRecord {
    /// The keys of the counters that include it.
    var countKeys: [[UInt8]] {
        user.isEmpty
            ? [KeySchema.leaseCount(of: account)]
            : [KeySchema.leaseCount(of: account), KeySchema.leaseCount(of: account, user: user)]
    }
}
