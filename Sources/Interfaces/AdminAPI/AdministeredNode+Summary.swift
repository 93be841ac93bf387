package import AdminDocuments
import Authorization
import Engines
import HTTP1Server
import KeyValueStore
import MetadataState
import ServerSettings
import TextFormats

package typealias ControlSummary = (
    lifecycle: LifecycleDocument, quotasNearLimit: [QuotaDocument], coordination: CoordinationDocument,
    outside: OutsideDocument?, accountsNearLimit: [AccountUseDocument], waitingForMemory: Int, lastBackup: LastBackupDocument?
)

extension AdministeredNode {
    /// The status page must answer even while the disk does not.
    private static let summaryPatience = Duration.milliseconds(250)
    private static let summaryQuotaCountMax = 100
    /// As in the alerts `MetadataQuotaNearlyFull` and `MetadataAccountNearLimit`.
    private static let nearLimitPercent: UInt64 = 90

    /// Returns what the status page and the console's overview show, or nil if the state cannot be read promptly.
    package func summary() async -> ControlSummary? {
        // A task group would wait for a read that cannot be cancelled.
        let (results, result) = AsyncStream<ControlSummary?>.makeStream()
        let reading = Task {
            let found: ControlSummary? = try? await read(.eventual) { reader throws(MetadataReadError) in
                try summary(in: reader)
            }
            result.yield(found)
        }
        let timer = Task {
            try? await Task.sleep(for: Self.summaryPatience)
            result.yield(nil)
        }
        defer { for task in [reading, timer] { task.cancel() } }
        var iterator = results.makeAsyncIterator()
        return await iterator.next() ?? nil
    }

    private func summary(in reader: Reader) throws(MetadataReadError) -> ControlSummary {
        let status = try lifecycle(in: reader)
        var outside = try stores(in: reader)
        // Findings name objects, and the status page needs no credentials.
        for index in outside.stores.indices { outside.stores[index].scrub?.findings = [] }
        let nearLimit = try quotas(in: reader).filter { $0.usedPercent >= Self.nearLimitPercent }.prefix(
            Self.summaryQuotaCountMax)
        let accounts = try accountUse(in: reader).filter { $0.usedPercent >= Self.nearLimitPercent }
        let counts = try coordination(in: reader)
        return (
            status, Array(nearLimit), counts, outside.stores.isEmpty ? nil : outside,
            Array(accounts.prefix(Self.summaryQuotaCountMax)), budget.waitingCount, try lastBackup(in: reader)
        )
    }

    func lastBackup(in reader: Reader) throws(MetadataReadError) -> LastBackupDocument? {
        guard let last = try reader.lastBackup() else { return nil }
        return LastBackupDocument(
            id: last.id, created: ISODate.text(milliseconds: last.createdMilliseconds),
            ageSeconds: last.ageSeconds(at: engine.time.now), index: last.index, bytes: last.byteCount,
            differential: last.isDifferential)
    }

    func coordination(in reader: Reader) throws(MetadataReadError) -> CoordinationDocument {
        let state = try reader.coordination() ?? CoordinationState(censusKey: [])
        return CoordinationDocument(
            leases: state.leaseCount, expiredLeases: state.expiredLeaseCount,
            releasedBodies: try reader.releaseQueues().map(\.count).reduce(0, +), censusRunning: !state.censusKey.isEmpty,
            partTasks: UInt64(try reader.partTasks(countMax: 1000).count))
    }

    /// The fullest first. What an account does not use at all is left out.
    func accountUse(in reader: Reader) throws(MetadataReadError) -> [AccountUseDocument] {
        let access = engine.accessRecords.usage
        let (rootID, iamByteCountMax) = (configuration.s3.root.canonicalID, UInt64(configuration.s3.iamBytesPerAccount))
        var seen: Set<String> = []
        var all: [AccountUseDocument] = []
        for owner in owners where seen.insert(owner.canonicalID).inserted {
            let id = owner.canonicalID
            let quota = try reader.quota(.account, id)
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
