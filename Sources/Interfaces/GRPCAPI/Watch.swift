import Authorization
import Engines
import GRPCServer
import HTTP1Server
import MetadataState
import NIOCore
import SwiftProtobuf

extension MetadataService {
    private static var progressMillisecondsDefault: UInt64 { 10_000 }

    func watch(
        _ message: RPCWatchRequest, _ context: GRPCContext, _ writer: GRPCResponseWriter<RPCWatchResponse>
    ) async throws(GRPCStatus) {
        var watcher: Watcher<Engine>
        var changes: ListChanges
        try await CallTurn.take()
        do throws(S3Error) {
            watcher = try Watcher(message, context, self)
            // After it this node has every change that any node has told.
            try await watcher.admit()
            if let missing = watcher.missingBucket { throw missing }
            changes = ListChanges(
                after: nil, history: message.after.history, buckets: Set(message.buckets),
                prefix: message.prefixes.count == 1 ? Array(message.prefixes[0].utf8) : [])
            if message.hasAfter {
                changes.after = CommitPosition(index: message.after.index, offset: message.after.offset)
            } else if !message.fromOldest {
                let now: ListChangesPage
                do throws(EngineError) { now = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0)) } catch {
                    throw S3Error(error)
                }
                (changes.after, changes.history) = (now.end, now.history)
            }
        } catch { throw GRPCStatus(error) }
        CallTurn.end()

        let interval =
            message.progressIntervalMs == 0 ? Self.progressMillisecondsDefault : UInt64(max(100, message.progressIntervalMs))
        // The first message comes at once.
        var written: ContinuousClock.Instant?
        var isAtEnd = false
        // The last message may have ended within a transaction, so the next must not wait for a change or for the interval.
        var owesMessage = false
        var pace = WatchPace()
        var pacing = message.withBodies ? nil : ContenderPacing(prefix: message.contenderPrefix)
        var unsent = ByteBuffer()
        let publication = coordinator.engine.publication
        var countedByteCount = 0
        while true {
            if watcher.keptByteCount > countedByteCount {
                countedByteCount = watcher.keptByteCount
                try await writer.keep(countedByteCount)
            }
            // How a bucket has gone is told first: that is among the changes that are read after it was missed.
            // What other watchers have read may be older than that.
            let missing = watcher.missingBucket
            var stretches = try await keepNextChanges(
                changes, mayShare: isAtEnd && missing == nil, withBodies: message.withBodies)
            try await CallTurn.take()
            // After they are read: nobody is told of a change that was made after the right to it had gone.
            if !watcher.isAdmitted { try await streaming { () async throws(S3Error) in try await watcher.admit() } }
            var ending: S3Error?
            if !watcher.deleted.isEmpty {
                // A page for one prefix lacks the changes to the bucket itself, so it is read again.
                guard changes.prefix.isEmpty else {
                    changes.prefix = []
                    CallTurn.end()
                    KeptMemory.current.get()?.release()
                    continue
                }
                ending = try await watcher.admitToDeleted(&stretches, after: changes.after)
            }
            let count =
                message.withBodies
                ? try await watcher.tellWithBodies(stretches, after: changes.after, to: writer)
                : try await watcher.tell(stretches, after: changes.after, to: writer, &unsent, &pacing)
            pace.found(count)
            let last = stretches[stretches.count - 1].withoutChanges
            if count > 0, stretches.contains(where: { !$0.end.endsEntry }) { owesMessage = true }
            stretches = []
            let end = max(last.end, changes.after ?? last.end)
            if unsent.readableBytes > 0 {
                let isEnding = missing != nil || ending != nil
                if pacing?.takeUrgency() ?? true || isEnding
                    || written?.millisecondsAgo ?? .max >= ContenderPacing.delayMilliseconds
                {
                    try await writer.write(try last.finish(&unsent, at: end))
                    (written, owesMessage) = (.now, !end.endsEntry)
                }
            } else if count > 0, !owesMessage || !last.isLast {
                written = .now
            } else if owesMessage || (written?.millisecondsAgo ?? interval) >= interval {
                try await writer.write(.with { $0.end(at: end, history: last.history) })
                (written, owesMessage) = (.now, !end.endsEntry)
            }
            (changes.after, changes.history, isAtEnd) = (end, last.history, last.isLast)
            CallTurn.end()
            KeptMemory.current.get()?.release()
            guard !Task.isCancelled else { throw .cancelled }
            if let ending { throw GRPCStatus(ending) }
            guard isAtEnd else { continue }
            if let missing { throw GRPCStatus(missing) }
            if watcher.missingBucket != nil { continue }
            var patience = min(interval - min(written?.millisecondsAgo ?? 0, interval), Watcher<Engine>.decisionMilliseconds)
            if unsent.readableBytes > 0 { patience = ContenderPacing.delayMilliseconds }
            await publication.wait(beyond: last.end.index, pace: pace, until: .now + .milliseconds(patience))
        }
    }

    /// The next changes, with room for them and for the messages that are made of them.
    private func keepNextChanges(_ request: ListChanges, mayShare: Bool, withBodies: Bool) async throws(GRPCStatus)
        -> [EncodedChanges]
    {
        try await KeptMemory.keep(ifCancelled: GRPCStatus.cancelled) { () async throws(GRPCStatus) -> [EncodedChanges] in
            try await nextChanges(request, mayShare: mayShare)
        } byteCount: { stretches in
            let byteCount = stretches.reduce(0) { $0 + $1.byteCount }
            return 3 * byteCount + (withBodies && byteCount > 0 ? Self.contentsByteCount : 0)
        }
    }

    /// At least one stretch.
    private func nextChanges(_ request: ListChanges, mayShare: Bool) async throws(GRPCStatus) -> [EncodedChanges] {
        if mayShare, let position = request.after,
            let changes = await changeTail.next(after: position, history: request.history, from: engine)
        {
            return changes
        }
        try await KeptMemory.reserve(Self.pageByteCount, ifCancelled: GRPCStatus.cancelled)
        try await CallTurn.take()
        defer { CallTurn.end() }
        let page: ListChangesPage
        do throws(EngineError) { page = try await engine.listChanges(request) } catch {
            guard error.code == .changesExpired,
                let kept = try? await engine.listChanges(ListChanges(after: nil, maxChanges: 1))
            else { throw GRPCStatus(S3Error(error)) }
            let oldest = kept.changes.first?.position.index ?? kept.end.index + 1
            throw GRPCStatus(S3Error(error), metadata: ["oldest_index": "\(oldest)"])
        }
        return [try EncodedChanges(page)]
    }
}

/// What a call of Watch asks for, and what its caller may know of that.
private struct Watcher<Engine: ObjectEngine>: Sendable {
    /// Rights that end by the clock, as those of a session, are noticed within this time.
    static var decisionMilliseconds: UInt64 { 3000 }
    /// Each pair of a bucket and a prefix is decided by itself.
    private static var decisionCountMax: Int { 100 }

    private let service: MetadataService<Engine>
    private let context: GRPCContext
    private let names: Set<String>
    private let prefixes: [[UInt8]]
    private let kinds: Set<RPCChange.Kind>
    /// The caller knows an earlier state, and must miss nothing since.
    private let goesOn: Bool

    /// What admitted the caller to each bucket; also to one that has gone since, whose last changes may still be to tell.
    private var requests: [BucketID: ClientRequest] = [:]
    /// Those that have gone, unless the caller is their owner's root user.
    private(set) var deleted: Set<BucketID> = []
    /// Those of `deleted` whose rules may have changed since they were read, according to the feed.
    private var outdated: Set<BucketID> = []
    /// The rules in `requests` include all changes up to these log entries.
    private var knownIndexes: [BucketID: UInt64] = [:]
    // What the last decision rests on.
    private var buckets: [String: BucketInfo] = [:]
    private var accessVersions: AccessVersions?
    private var decided = ContinuousClock.now
    private(set) var missingBucket: S3Error?

    init(_ message: RPCWatchRequest, _ context: GRPCContext, _ service: MetadataService<Engine>) throws(S3Error) {
        (self.service, self.context) = (service, context)
        guard (1...Self.decisionCountMax).contains(message.buckets.count * max(1, message.prefixes.count)) else {
            throw .invalid("the number of buckets times the number of prefixes must be from 1 to \(Self.decisionCountMax)")
        }
        for name in message.buckets { try BucketName.validate(name) }
        goesOn = message.hasAfter
        names = Set(message.buckets)
        prefixes = message.prefixes.isEmpty ? [[]] : message.prefixes.map { Array($0.utf8) }
        kinds = Set(message.kinds)
        guard kinds.isSubset(of: ChangeRecord.Kind.allCases.map(RPCChange.Kind.init)) else {
            throw .invalid("unknown change kind")
        }
    }

    /// Roughly, for the decisions about all its buckets.
    var keptByteCount: Int { requests.count * (3 << 10) }

    /// Whether the last decision holds for the newest state of this node.
    var isAdmitted: Bool {
        decided.millisecondsAgo < Self.decisionMilliseconds && !service.engine.isCutOff
            && service.access.areUnchanged(since: accessVersions, for: requests.values)
            && names.allSatisfy { service.engine.bucketAtHand($0) == buckets[$0] }
    }

    /// Decides by the newest state, and by the time of now.
    mutating func admit() async throws(S3Error) {
        let (engine, access) = (service.engine, service.access)
        (accessVersions, buckets) = (engine.accessRecords.versions, [:])
        let caller = try await service.newestCaller(context)
        try await engine.awaitNewest()
        let applied = service.coordinator.engine.publication.appliedIndex ?? 0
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
        decided = .now
    }

    /// Decides about the keys of deleted buckets, by the caller's present policies and the bucket's last known rules.
    /// Where those may be outdated, the stretches are cut short before the first such key.
    /// - Returns: the error that ends the watch after stretches that were cut. Resuming it would fail in the same way.
    mutating func admitToDeleted(
        _ stretches: inout [EncodedChanges], after position: CommitPosition?
    ) async throws(GRPCStatus) -> S3Error? {
        var passed = position ?? CommitPosition(index: 0, offset: 0)
        var checked: Set<BucketID> = []
        for (number, stretch) in stretches.enumerated() {
            let changes = try stretch.visible(after: position) { _ throws(GRPCStatus) in .whole }
            for (count, change) in changes.enumerated() {
                defer { passed = change.position }
                let (record, id) = (change.record, change.record.bucketID)
                guard deleted.contains(id), var request = requests[id] else { continue }
                if record.mayAffectBucketAccess, change.position.index > knownIndexes[id] ?? 0 { outdated.insert(id) }
                guard !record.key.isEmpty, try sight(of: record) != .nothing else { continue }
                if outdated.contains(id) {
                    let page = ListChangesPage(
                        changes: Array(changes[..<count]), history: stretch.history, end: passed, isLast: false)
                    stretches.removeSubrange(number...)
                    stretches.append(try EncodedChanges(page))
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
        }
        return nil
    }

    private static var recreated: S3Error {
        S3Error(EngineError(.historyChanged, "the bucket was recreated: list it again, then watch from there"))
    }

    /// Adds the changes behind a position that the caller is to see to a message, and writes that whenever it is full.
    /// - Returns: their number.
    func tell(
        _ stretches: [EncodedChanges], after position: CommitPosition?, to writer: GRPCResponseWriter<RPCWatchResponse>,
        _ message: inout ByteBuffer, _ pacing: inout ContenderPacing?
    ) async throws(GRPCStatus) -> Int {
        var count = 0
        for stretch in stretches {
            count += try stretch.append(to: &message, after: position) { record throws(GRPCStatus) in
                let sight = try sight(of: record)
                if sight != .nothing { pacing?.note(record) }
                return sight
            }
            if message.readableBytes > MetadataService<Engine>.fullMessageByteCount {
                try await writer.write(try stretch.finish(&message, at: stretch.end))
                try await CallTurn.take()
            }
        }
        return count
    }

    /// As `tell`, but writes all of them. The feed keeps no bodies, so they are read from the present state.
    func tellWithBodies(
        _ stretches: [EncodedChanges], after position: CommitPosition?, to writer: GRPCResponseWriter<RPCWatchResponse>
    ) async throws(GRPCStatus) -> Int {
        var count = 0
        for stretch in stretches {
            var rest = try stretch.visible(after: position, sight)[...]
            count += rest.count
            while !rest.isEmpty {
                try await CallTurn.take()
                var message = RPCWatchResponse()
                do throws(S3Error) {
                    for version in try await service.versions(madeBy: rest, isFiltered: !kinds.isEmpty) {
                        let listed = rest.removeFirst()
                        var change = RPCChange(listed, history: stretch.history)
                        if let version, let request = requests[listed.record.bucketID],
                            let content = try await service.content(of: version, key: listed.record.key, listedBy: request)
                        {
                            change.content = content
                        }
                        message.changes.append(change)
                        message.end(at: rest.isEmpty ? stretch.end : listed.position, history: stretch.history)
                    }
                } catch { throw GRPCStatus(error) }
                try await writer.write(message)
            }
        }
        return count
    }

    private func sight(of record: ChangeRecord) throws(GRPCStatus) -> EncodedChanges.Sight {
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

extension ContinuousClock.Instant {
    fileprivate var millisecondsAgo: UInt64 {
        let (seconds, attoseconds) = (ContinuousClock.now - self).components
        return UInt64(seconds) * 1000 + UInt64(attoseconds / 1_000_000_000_000_000)
    }
}
