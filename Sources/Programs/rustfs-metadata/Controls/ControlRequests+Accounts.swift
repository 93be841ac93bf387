import AdminDocuments
import Authorization
import Engines
import KeyValueStore
import MetadataState

extension ControlRequests {
    /// The fullest first. What an account does not use at all is left out.
    func accountUse(in reader: Reader) throws(MetadataReadError) -> [AccountUseDocument] {
        let access = engine.accessRecords.usage
        var seen: Set<String> = []
        var all: [AccountUseDocument] = []
        for owner in owners where seen.insert(owner.canonicalID).inserted {
            let id = owner.canonicalID
            let quota = try reader.record(KeySchema.quota(ofAccount: id), in: KeySchema.system, QuotaRecord.decode)
            let buckets = try reader.record(KeySchema.bucketCount(of: id), in: KeySchema.system, BucketCount.decode)
            let leases = try reader.record(KeySchema.leaseCount(of: id), in: KeySchema.system, UInt64.decode)
            let requests = try reader.requestUse(of: id)
            let iamByteCount: Int = access[AccessOwner(AccountID(of: owner).text)] ?? 0
            let figures: [(String, UInt64, UInt64)] = [
                ("buckets", buckets?.count ?? 0, BucketCount.limit(under: quota)),
                (
                    "iam_bytes", UInt64(clamping: iamByteCount),
                    id == rootID ? UInt64(AccessLimits.byteCountMax) : iamByteCountMax
                ),
                ("leases", leases ?? 0, LeaseLimits.countPerAccountMax),
                ("recent_request_bytes", requests.recent, RequestUse.limit(under: quota).recent),
                ("lasting_request_bytes", requests.lasting, RequestUse.limit(under: quota).lasting),
            ]
            for (resource, used, limit) in figures where used > 0 {
                all.append(AccountUseDocument(account: accountName(id), resource: resource, used: used, limit: limit))
            }
        }
        return all.sorted { $0.usedPercent > $1.usedPercent }
    }
}
