/// The size of the request records of an account, or of one of its users (docs/reference/quotas.md).
package struct RequestUse: FieldRecord {
    /// Lets a user whose lasting records are full retry some thousand writes. It is larger than any one record.
    package static let retryReserveByteCount: UInt64 = 2 << 20

    /// Of ordinary records, which are gone within minutes. It follows the rate of writes, not what the account stores.
    package var recent: UInt64 = 0
    /// Of retried requests, which stay for days, and of large reads.
    package var lasting: UInt64 = 0

    package init() {}

    package init(recent: UInt64, lasting: UInt64) { (self.recent, self.lasting) = (recent, lasting) }

    /// The limit under an allowance of zero.
    static var lowestLimit: RequestUse { RequestUse(recent: 2 << 30, lasting: 0) }

    /// What a user may have while the account's other users have nothing. A GiB sustains about 10,000 writes a second.
    package static func limit(under quota: QuotaRecord?) -> RequestUse {
        guard let allowance = quota?.allowance else { return RequestUse(recent: 64 << 30, lasting: 16 << 30) }
        return RequestUse(recent: UInt64(clamping: UInt128(allowance) + UInt128(lowestLimit.recent)), lasting: allowance)
    }

    /// The other users count half. So each of them leaves room for the next, and all together stay below twice the limit.
    package static func hasRoom(own: UInt64, total: UInt64, limit: UInt64) -> Bool { own / 2 + total / 2 < limit }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(recent)
        bytes.appendLittleEndian(lasting)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        recent = try reader.readUInt64(bytes)
        lasting = try reader.readUInt64(bytes)
    }
}

extension RequestRecord {
    /// A transaction may read so much and still leave an ordinary record.
    private static let smallReadByteCount = 1024
    private static let keyByteCount = 24

    var use: RequestUse { use(byteCount: encode().count) }

    /// - Parameter byteCount: the length of its encoding.
    func use(byteCount: Int) -> RequestUse {
        let size = UInt64(Self.keyByteCount + byteCount)
        var readByteCount = 0
        for case .read(let read?) in replies {
            readByteCount += read.versionKey.count + read.record.count + read.manifest.count + read.body.count
        }
        let isLasting = attempt > 0 && ticket == 0 || readByteCount > Self.smallReadByteCount
        return RequestUse(recent: isLasting ? 0 : size, lasting: isLasting ? size : 0)
    }

    /// Of the totals that it counts in.
    var useKeys: [[UInt8]] {
        guard let account else { return [] }
        return [KeySchema.requestUse(of: account), KeySchema.requestUse(of: account, user: user)]
    }
}

extension KeySchema {
    package static let requestUsePrefix = Array("requests/".utf8)

    package static func requestUse(of account: String) -> [UInt8] {
        let prefix = requestUsePrefix
        return [UInt8](byteCountMax: prefix.count + account.utf8.count) { key in
            key.append(copying: prefix.span)
            key.append(copying: account)
        }
    }

    package static func requestUse(of account: String, user: String) -> [UInt8] {
        let prefix = requestUsePrefix
        return [UInt8](byteCountMax: prefix.count + account.utf8.count + 1 + user.utf8.count) { key in
            key.append(copying: prefix.span)
            key.append(copying: account)
            key.append(0)
            key.append(copying: user)
        }
    }
}
