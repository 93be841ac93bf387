import Authorization
import Engines
import GRPCServer
import HTTP1Server
import MetadataState
import NIOCore
import SwiftProtobuf

/// What a call of Watch asks for, and what its caller may know of that.
struct Watcher<Engine: ObjectEngine>: Sendable {
    /// Rights that end by the clock, as those of a session, are noticed within this time.
    private static var clockCheckInterval: Duration { .seconds(3) }
    /// Each pair of a bucket and a prefix is decided by itself.
    private static var decisionCountMax: Int { 100 }

    private let service: MetadataService<Engine>
    private let context: GRPCContext
    private let names: Set<String>
    private let prefixes: [[UInt8]]
    private let kinds: Set<RPCChange.Kind>
    private let withBodies: Bool
    /// The caller knows an earlier state, and must miss nothing since.
    private let goesOn: Bool

    /// What admitted the caller to each bucket; also to one that has gone since, whose last changes may still be to tell.
    private var requests: [BucketID: ClientRequest] = [:]
    /// Those that have gone, unless the caller is their owner's root user.
    private(set) var deleted: Set<BucketID> = []
    /// For those of `deleted` whose rules may have changed since they were read: where the feed first says so.
    private var outdated: [BucketID: CommitPosition] = [:]
    /// The rules in `requests` include all changes up to these log entries.
    private var knownIndexes: [BucketID: UInt64] = [:]
    // What the last decision rests on.
    private var buckets: [String: BucketInfo] = [:]
    private var accessVersions: AccessVersions?
    private var decidedIndex: UInt64 = 0
    private var doubtCount = 0
    /// Set if a policy asks for the time.
    private var nextDecision: ContinuousClock.Instant?
    private var expiryMilliseconds: UInt64?
    /// Nil if no access record matters.
    private(set) var watchedAccess: WatchedAccess?
    private(set) var missingBucket: S3Error?

    init(_ message: RPCWatchRequest, _ context: GRPCContext, _ service: MetadataService<Engine>) throws(S3Error) {
        (self.service, self.context) = (service, context)
        guard !message.buckets.isEmpty else { throw .invalid("name at least one bucket to watch") }
        guard message.buckets.count * max(1, message.prefixes.count) <= Self.decisionCountMax else {
            throw .invalid("the number of buckets times the number of prefixes must be at most \(Self.decisionCountMax)")
        }
        for name in message.buckets { try BucketName.validate(name) }
        (goesOn, withBodies) = (message.hasAfter, message.withBodies)
        names = Set(message.buckets)
        prefixes = message.prefixes.isEmpty ? [[]] : message.prefixes.map { Array($0.utf8) }
        kinds = Set(message.kinds)
        guard kinds.isSubset(of: ChangeRecord.Kind.allCases.map(RPCChange.Kind.init)) else {
            throw .invalid("unknown change kind")
        }
    }

    /// Roughly, for the decisions about all its buckets.
    var keptByteCount: Int { requests.count * (3 << 10) }

    var interest: FeedInterest { FeedInterest(buckets: names, prefixes: prefixes, isRevocable: true) }

    /// When to ask `isAdmitted` even if nothing happens. An expiry is looked at regularly, because the clock may be set.
    var nextCheck: ContinuousClock.Instant? { nextDecision ?? expiryMilliseconds.map { _ in .now + Self.clockCheckInterval } }

    /// Whether the last decision holds for the newest state of this node.
    var isAdmitted: Bool {
        if let nextDecision, nextDecision <= .now { return false }
        if let expiryMilliseconds, expiryMilliseconds <= service.authority.clock() { return false }
        return doubtCount == service.coordinator.watchers.doubtCount && !service.engine.isCutOff
            && service.access.areUnchanged(since: accessVersions, for: requests.values)
            && names.allSatisfy { service.engine.bucketAtHand($0) == buckets[$0] }
    }

    /// Decides by the newest state, and by the time of now.
    mutating func admit() async throws(S3Error) {
        let (engine, access) = (service.engine, service.access)
        (accessVersions, buckets) = (engine.accessRecords.versions, [:])
        doubtCount = service.coordinator.watchers.doubtCount
        let caller = try await service.newestCaller(context)
        try await engine.awaitNewest()
        let applied = service.stateIndex
        let texts = prefixes.map { String(decoding: $0, as: UTF8.self) }
        for name in names {
            if names.count > 1 { await Task.yield() }
            do throws(S3Error) {
                let asked = try await access.renewed(
                    ClientRequest(.listObjectVersions, by: caller, bucket: name, prefix: texts.last))
                let (info, request) = try await access.repeating(try await access.admitted(asked)) { request throws(S3Error) in
                    let bucket = try request.bucketReference()
                    return try await request.answering { () async throws(EngineError) in
                        (try await engine.getBucket(bucket, read: .eventual), request)
                    }
                }
                try await access.check(prefixes: texts.dropLast(), for: request)
                (buckets[name], requests[info.id]) = (info, request)
                knownIndexes[info.id] = max(applied, request.right?.documents?.index ?? 0)
            } catch {
                guard error.code == "NoSuchBucket" else { throw error }
                missingBucket = error
            }
        }
        // The client goes on with another call, which knows the present buckets alone.
        guard requests.count <= 10 * Self.decisionCountMax else { throw .accessChanged }
        deleted = Set(requests.keys).subtracting(buckets.values.map(\.id))
        if caller.identity.isRoot {
            let (account, admitted) = (caller.identity.owner.canonicalID, requests)
            deleted = deleted.filter { admitted[$0]?.right?.bucketOwner.canonicalID != account }
        }
        for id in deleted { requests[id]?.nowMilliseconds = caller.nowMilliseconds }
        decidedIndex = service.stateIndex
        nextDecision = requests.values.contains(where: \.isDecidedByClock) ? .now + Self.clockCheckInterval : nil
        expiryMilliseconds = requests.values.compactMap(\.expiryMilliseconds).min()
        let scopes = Set(requests.values.filter(\.isDecidedByPolicies).map { $0.right?.scope ?? .all })
        watchedAccess = scopes.isEmpty ? nil : WatchedAccess(versions: accessVersions, scopes: scopes)
    }

    /// Decides about the keys of deleted buckets, by the caller's present policies and the bucket's last known rules.
    /// Where those may be outdated, the page is cut short before the first such key.
    /// - Returns: the error that ends the watch after a page that was cut. Resuming it would fail in the same way.
    mutating func admitToDeleted(_ page: inout FeedPage) async throws(GRPCStatus) -> S3Error? {
        var checked: Set<BucketID> = []
        for change in page.changes {
            let (record, id) = (change.listed.record, change.listed.record.bucketID)
            guard deleted.contains(id), var request = requests[id] else { continue }
            let position = change.listed.position
            if record.mayAffectBucketAccess, position.index > knownIndexes[id] ?? 0 { outdated[id] = outdated[id] ?? position }
            guard !record.key.isEmpty, try sight(of: record) != .nothing else { continue }
            if let since = outdated[id], position >= since {
                page.cut(before: change)
                return missingBucket ?? Self.recreated
            }
            guard checked.insert(id).inserted else { continue }
            let texts = prefixes.map { String(decoding: $0, as: UTF8.self) }
            do throws(S3Error) {
                request = try await service.access.renewed(request)
                try await service.access.check(prefixes: texts[...], for: request)
            } catch { throw GRPCStatus(error) }
            requests[id] = request
        }
        return nil
    }

    private static var recreated: S3Error {
        S3Error(EngineError(.historyChanged, "the bucket was recreated: list it again, then watch from there"))
    }

    /// Adds the changes that the caller is to see to its output. The feed keeps no bodies, so they come from the present state.
    /// The page is cut short where there is no memory for more of them.
    /// - Parameter index: how far the node had come when the watcher was woken.
    /// - Returns: the number of these changes.
    func tell(_ page: inout FeedPage, wokenAt index: UInt64, to output: inout WatchOutput) async throws(GRPCStatus) -> Int {
        var (visible, withoutTags) = ([FeedChange](), Set<CommitPosition>())
        visible.reserveCapacity(page.changes.count)
        for change in page.changes {
            let sight = try sight(of: change.listed.record)
            if sight != .nothing { visible.append(change) }
            if sight == .withoutTags { withoutTags.insert(change.listed.position) }
        }
        var versions: ArraySlice<WatchedBodies.Version> = []
        var oldestIndex = max(index, decidedIndex)
        for (place, change) in visible.enumerated() {
            if output.byteCount > MetadataService<Engine>.fullMessageByteCount {
                // While the client is reading, versions may be deleted or given other tags.
                versions = []
                guard try await write(&output, history: page.history) else {
                    page.cut(before: change)
                    return place
                }
                oldestIndex = max(oldestIndex, service.stateIndex)
            }
            if withBodies, versions.isEmpty {
                versions = try await service.versions(
                    madeBy: visible[place...], history: page.history,
                    sharedSince: page.isShared ? oldestIndex : nil)[...]
            }
            var content: ByteBuffer?
            // With `kinds`, the watcher may not be told of the later change, so a later revision with the same body counts too.
            if let version = versions.popFirst(), !version.isRevised || !kinds.isEmpty,
                let request = requests[change.listed.record.bucketID]
            {
                content = try await service.content(of: version, key: change.listed.record.key, watchedBy: request)
            }
            try output.append(
                change, history: page.history, withTags: !withoutTags.contains(change.listed.position), content: content)
        }
        return visible.count
    }

    /// The client may take any time, so the memory for reading bodies is given back meanwhile.
    /// - Returns: whether it is reserved again.
    private func write(_ output: inout WatchOutput, history: UInt64) async throws(GRPCStatus) -> Bool {
        let memory = withBodies ? KeptMemory.current.get() : nil
        let reserved = memory?.byteCount ?? 0
        memory?.shrink(to: reserved - MetadataService<Engine>.contentsByteCount + output.byteCount)
        try await output.writeChanges(history: history)
        return memory?.reserveAtOnce(reserved) ?? true
    }

    /// What the caller is told of a change.
    private enum Sight {
        case nothing, withoutTags, whole
    }

    private func sight(of record: ChangeRecord) throws(GRPCStatus) -> Sight {
        guard kinds.isEmpty || kinds.contains(RPCChange.Kind(record.kind)),
            prefixes.contains(where: { $0.isEmpty || record.key.starts(with: $0) })
        else { return .nothing }
        guard let place = requests.index(forKey: record.bucketID) else {
            guard goesOn, names.contains(record.bucket) else { return .nothing }
            throw GRPCStatus(Self.recreated)
        }
        if record.tags.isEmpty { return .whole }
        var request = requests.values[place]
        if let version = record.versionID, version != .null { request.versionText = version.text }
        do throws(S3Error) {
            return try service.access.mayReadTags(of: record.key, nil, by: request) ? .whole : .withoutTags
        } catch { throw GRPCStatus(error) }
    }
}
