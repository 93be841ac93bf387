import Engines
import FeedDelivery
import IAM
import MetadataState
import S3API

/// Finds the changes that one target is to hear of, by the rules that their buckets had at the time.
///
/// An edit of the rules, or the deletion of the bucket, leaves the former rules in the feed. So a change is judged by what the next
/// such edit has replaced, or else by the bucket's present rules.
struct Subscriptions {
    typealias Item = DeliveryQueue<EventMessage.Record>.Item

    private struct Rules: Sendable {
        /// `BucketInfo.documents`, for present rules.
        let version: CommitPosition?
        let owner: String
        let all: [NotificationConfiguration.Rule]
    }

    private enum Source: Hashable, Sendable {
        case present(BucketID)
        case replaced(at: CommitPosition)
    }

    private static let cacheByteCountMax = 16 << 20
    /// Exceeded by at most two pages. Later edits are searched for again for each page.
    private static let editCountMax = 100_000

    private let target: String
    private let region: String
    private var cache = FairCache<Source, Rules>(byteCountMax: Subscriptions.cacheByteCountMax)
    /// All edits after `passed` and up to `searched`.
    private var edits: [BucketID: ArraySlice<CommitPosition>] = [:]
    private var editCount = 0
    private var passed: CommitPosition?
    private var searched = CommitPosition(index: 0, offset: 0)

    /// - Parameter target: its name. Rules keep the region that the service had when they were stored.
    init(of target: String, region: String) { (self.target, self.region) = (target, region) }

    /// - Parameter page: all changes that follow `start`.
    mutating func events(in page: ListChangesPage, after start: CommitPosition, _ engine: some CoordinatedEngine)
        async throws(EngineError) -> [Item]
    {
        if passed != start { (edits, editCount, searched) = ([:], 0, start) }
        passed = nil
        note(page)
        let changes = page.changes
        var items = [Item?](repeating: nil, count: changes.count)
        let byBucket = Dictionary(grouping: changes.indices.filter { ObjectEvent(changes[$0].record) != nil }) {
            changes[$0].record.bucketID
        }
        // Before the search for edits, which then shows whether these rules are too new.
        for places in byBucket.values {
            guard let rules = try await presentRules(of: changes[places[0]].record, engine) else { continue }
            for place in places { items[place] = item(of: changes[place], by: rules, history: page.history) }
        }
        var distant: [BucketID: CommitPosition] = [:]
        if !byBucket.isEmpty { distant = try await searchEdits(of: Set(byBucket.keys), history: page.history, engine) }
        var byEdit: [CommitPosition: [Int]] = [:]
        for (place, change) in changes.enumerated() {
            let id = change.record.bucketID
            if change.record.formerRules != nil {
                _ = edits[id]?.popFirst()
                editCount -= 1
                if edits[id]?.isEmpty == true { edits[id] = nil }
            } else if ObjectEvent(change.record) != nil, let edit = edits[id]?.first ?? distant[id] {
                byEdit[edit, default: []].append(place)
            }
        }
        for (edit, places) in byEdit {
            let former = try await rules(replacedAt: edit, history: page.history, engine)
            for place in places { items[place] = item(of: changes[place], by: former, history: page.history) }
        }
        passed = page.end
        return items.compactMap { $0 }
    }

    private func item(of change: ListedChange, by rules: Rules, history: UInt64) -> Item? {
        let record = change.record
        guard let event = ObjectEvent(record) else { return nil }
        let rule = rules.all.first { $0.start.index(in: history) < change.position.index && $0.wants(event, key: record.key) }
        guard let rule else { return nil }
        var told = EventMessage.Record(change, event, rule: rule.id, owner: rules.owner, region: region)
        if rule.alias != nil { told.path = "\(record.bucket)/\(String(decoding: record.key, as: UTF8.self))" }
        return Item(told, for: change)
    }

    // MARK: Edits

    private mutating func note(_ page: ListChangesPage) {
        for change in page.changes where change.position > searched && change.record.formerRules != nil {
            edits[change.record.bucketID, default: []].append(change.position)
            editCount += 1
        }
        searched = max(searched, page.end)
    }

    /// Reads ahead to the end of the feed. - Returns: the first edit of each of these buckets that `edits` has no room for.
    private mutating func searchEdits(of buckets: Set<BucketID>, history: UInt64, _ engine: some CoordinatedEngine)
        async throws(EngineError) -> [BucketID: CommitPosition]
    {
        let end = CommitPosition(index: try await engine.index(of: .eventual), offset: .max)
        var distant: [BucketID: CommitPosition] = [:]
        var position = searched
        while position < end {
            if Task.isCancelled { throw EngineError(.unavailable, "the engine is stopping") }
            let page = try await engine.listChanges(ListChanges(after: position, history: history, read: .eventual))
            position = page.end
            if editCount < Self.editCountMax {
                note(page)
                continue
            }
            for change in page.changes where change.record.formerRules != nil && buckets.contains(change.record.bucketID) {
                if distant[change.record.bucketID] == nil { distant[change.record.bucketID] = change.position }
            }
        }
        return distant
    }

    // MARK: Rules

    private mutating func presentRules(of change: ChangeRecord, _ engine: some CoordinatedEngine) async throws(EngineError)
        -> Rules?
    {
        let (name, id) = (change.bucket, change.bucketID)
        let known = cache[.present(id)]
        if let info = engine.bucketAtHand(name), info.id == id, info.documents == known?.version { return known }
        let found = try await engine.scan(.eventual) { reader throws(MetadataReadError) -> (BucketRecord, [UInt8])? in
            guard let record = try reader.bucket(named: name), record.id == id else { return nil }
            return (record, try reader.metadata.documents(of: record)[.notification])
        }
        // At an earlier cluster version, a deleted bucket leaves no rules in the feed.
        guard let (record, document) = found else { return engine.runs(.safeDefaults) ? nil : known }
        return parse(document, version: record.documents, owner: record.owner.canonicalID, from: .present(id))
    }

    private mutating func rules(replacedAt edit: CommitPosition, history: UInt64, _ engine: some CoordinatedEngine)
        async throws(EngineError) -> Rules
    {
        if let rules = cache[.replaced(at: edit)] { return rules }
        let page = try await engine.listChanges(
            ListChanges(after: edit.previous, history: history, maxChanges: 1, read: .eventual))
        guard let former = page.changes.first?.record.formerRules else {
            throw EngineError(.corruption, "a change has lost its notification rules")
        }
        return parse(former.document, version: nil, owner: former.owner, from: .replaced(at: edit))
    }

    private mutating func parse(_ document: [UInt8], version: CommitPosition?, owner: String, from source: Source) -> Rules {
        // What cannot be read was written by a newer version.
        let stored = (try? NotificationConfiguration(stored: document))?.rules ?? []
        let all = stored.filter { [target] in WebhookARN.name(in: $0.target) == target }
        let rules = Rules(version: version, owner: owner, all: all)
        cache.insert(rules, for: source, of: owner, byteCount: 256 + (all.isEmpty ? 0 : 2 * document.count))
        return rules
    }
}
