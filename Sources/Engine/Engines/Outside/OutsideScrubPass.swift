import BodyIdentity
import Maintenance
import MetadataState
import NIOCore

/// One scrub of one store.
///
/// Keys and records are sorted differently, and there may be too many to keep. So the hashes of the listed segments are added to
/// a fixed number of sums, and those of the recorded ones are subtracted. Only copies whose sum is not zero are listed one by one.
struct OutsideScrubPass {
    private typealias Fault = (segment: UInt64, kind: OutsideScrub.Finding.Kind)

    /// 2 MiB.
    private static let sumCount = 1 << 18
    private static let pageCount = 1000
    /// At most 512 MiB are read.
    private static let sampleCountMax = 64

    private let engine: any CoordinatedEngine
    private let store: any OutsideStore
    private let name: String
    private var sums = [Int](repeating: 0, count: sumCount)
    private var sample: [(record: CopyRecord, segment: UInt64)] = []
    private var claims: [OutsideClaim] = []
    private var listedCount = 0
    private var report = OutsideScrub.Report()

    init(_ engine: any CoordinatedEngine, _ store: any OutsideStore, named name: String) {
        (self.engine, self.store, self.name) = (engine, store, name)
    }

    mutating func run() async throws(EngineError) -> OutsideScrub.Report {
        guard let lineages = try await engine.view(.linearizable).outside?.lineages else { return report }
        var claimsFailure: EngineError?
        do throws(EngineError) { claims = try await standingClaims(on: lineages.own) } catch { claimsFailure = error }
        try await addListing(of: lineages.own, isAllOurs: true)
        for other in lineages[store: name].others { try await addListing(of: other.id, isAllOurs: other.phase == .swept) }

        var last: OutsideCopy?
        while let records = try await neededCopies(after: &last) {
            report.copyCount += UInt64(records.count)
            WorkerContext.current?.advance(by: records.count)
            for record in records {
                for segment in 0..<OutsideSegments(length: record.length).count { add(-1, record.copy, segment) }
            }
        }
        last = nil
        let differs = sums.contains { $0 != 0 }
        while differs, let records = try await neededCopies(after: &last) {
            for record in records where sums[Self.slot(record.copy)] != 0 { try await compare(record) }
        }
        for (record, segment) in sample {
            try await read(segment, of: record)
            WorkerContext.current?.advance()
        }

        guard try await engine.view(.linearizable).outside?.lineage == lineages.own else {
            throw EngineError(.unavailable, "a snapshot was restored during the scrub")
        }
        // Without the claims it cannot say that all is well, but it must still report lost objects.
        if let claimsFailure, report.missingCount + report.damagedCount == 0 { throw claimsFailure }
        report.finishedMilliseconds = engine.time.now
        return report
    }

    private func standingClaims(on lineage: OutsideID) async throws(EngineError) -> [OutsideClaim] {
        try await LineageSurvey.standingClaims(on: lineage, in: name).run(in: store, named: name, on: engine)
    }

    private func isNeeded(_ record: CopyRecord) -> Bool { record.phase == .live || claims.contains { $0.holds(record) } }

    private static func slot(_ copy: OutsideCopy) -> Int { Int(copy.nonce % UInt64(sumCount)) }

    private mutating func add(_ sign: Int, _ copy: OutsideCopy, _ segment: UInt64) {
        var hasher = Hasher()
        hasher.combine(copy)
        hasher.combine(segment)
        sums[Self.slot(copy)] &+= sign &* hasher.finalize()
    }

    private func list(_ prefix: String, after key: String?) async throws(EngineError) -> OutsidePage {
        WorkerContext.current?.advance()
        do throws(OutsideStoreError) { return try await store.list(prefix: prefix, after: key) } catch {
            throw EngineError(error, store: name)
        }
    }

    private func neededCopies(after last: inout OutsideCopy?) async throws(EngineError) -> [CopyRecord]? {
        let page = try await engine.scanUntilCancelled { [last] reader throws(MetadataReadError) in
            try reader.metadata.copies(after: last, countMax: Self.pageCount)
        }
        last = page.last?.copy
        return page.isEmpty ? nil : page.filter { $0.copy.store == name && isNeeded($0) }
    }

    /// - Parameter isAllOurs: whether a key without a record is a stray.
    private mutating func addListing(of lineage: OutsideID, isAllOurs: Bool) async throws(EngineError) {
        let prefix = OutsideCopy.prefix(of: lineage)
        var start: String?
        repeat {
            let page = try await list(prefix, after: start)
            // A record precedes its keys, so a read after the listing finds it.
            let known = try await engine.scanUntilCancelled { [name] reader throws(MetadataReadError) in
                var known: [String: (CopyRecord, UInt64)] = [:]
                for (key, _) in page.entries {
                    if let (copy, segment) = OutsideCopy.parse(key, store: name),
                        let record = try reader.metadata.copyRecord(copy)
                    {
                        known[key] = (record, segment)
                    }
                }
                return known
            }
            var strays: Set<String> = []
            for (key, byteCount) in page.entries where key.last != "/" {
                guard let (record, segment) = known[key],
                    !record.isWhole || segment < OutsideSegments(length: record.length).count
                else {
                    strays.insert(key)
                    continue
                }
                if isNeeded(record), byteCount == OutsideSegments(length: record.length).storedByteCount(of: segment) {
                    add(1, record.copy, segment)
                    offerToSample(segment, of: record)
                }
            }
            if isAllOurs, !strays.isEmpty {
                // Those that the collector has deleted and forgotten since the first listing are gone now.
                for (key, _) in try await list(prefix, after: start).entries where strays.contains(key) {
                    report.add(OutsideScrub.Finding(kind: .stray, key: key))
                }
            }
            start = page.isLast ? nil : page.entries.last?.key
        } while start != nil
    }

    /// Reservoir sampling: every segment has the same chance.
    private mutating func offerToSample(_ segment: UInt64, of record: CopyRecord) {
        listedCount += 1
        if sample.count < Self.sampleCountMax { return sample.append((record, segment)) }
        let place = Int.random(in: 0..<listedCount)
        if place < sample.count { sample[place] = (record, segment) }
    }

    private mutating func compare(_ record: CopyRecord) async throws(EngineError) {
        var sizes: [String: UInt64] = [:]
        var start: String?
        repeat {
            let page = try await list(record.copy.keyPrefix, after: start)
            for (key, byteCount) in page.entries { sizes[key] = byteCount }
            start = page.isLast ? nil : page.entries.last?.key
        } while start != nil
        let segments = OutsideSegments(length: record.length)
        var faults: [Fault] = []
        for segment in 0..<segments.count {
            let (key, byteCount) = (record.copy.key(segment: segment), segments.storedByteCount(of: segment))
            if sizes[key] != byteCount, let kind = try await fault(of: key, expecting: byteCount) {
                faults.append((segment, kind))
            }
        }
        if !faults.isEmpty { try await note(faults, of: record.copy) }
    }

    /// Listings can be wrong, so this reads where the segment should end.
    private func fault(of key: String, expecting byteCount: UInt64) async throws(EngineError) -> OutsideScrub.Finding.Kind? {
        do throws(OutsideStoreError) {
            let stream = try await store.get(key, range: byteCount - 1..<byteCount + 1)
            var count = 0
            while let piece = try await stream.next() { count += piece.readableBytes }
            return count == 1 ? nil : .damaged
        } catch {
            guard error.kind == .missing else { throw EngineError(error, store: name) }
            return .missing
        }
    }

    private mutating func read(_ segment: UInt64, of record: CopyRecord) async throws(EngineError) {
        let (reader, body) = (
            engine.outside.makeReader(of: record.copy), StoredBody(id: record.copy.body, length: record.length)
        )
        let range = OutsideSegments(length: record.length).content(of: segment)
        report.readCount += 1
        do throws(BodyStoreError) {
            var offset = range.lowerBound
            while offset < range.upperBound {
                offset += UInt64(
                    try await reader.read(body, at: offset, maxByteCount: Int(range.upperBound - offset)).readableBytes)
            }
        } catch {
            guard error.isLoss else { throw error.reported }
            try await note([(segment, .damaged)], of: record.copy)
        }
    }

    /// Only a copy that is still live or claimed must have been whole all along.
    private mutating func note(_ faults: [Fault], of copy: OutsideCopy) async throws(EngineError) {
        let (record, object) = try await engine.scanUntilCancelled { reader throws(MetadataReadError) in
            (try reader.metadata.copyRecord(copy), try reader.metadata.objectName(needing: copy.body))
        }
        guard let record else { return }
        if record.phase != .live, let lineage = claims.first?.lineage { claims = try await standingClaims(on: lineage) }
        guard isNeeded(record) else { return }
        let claim = claims.last { $0.holds(record) }?.name
        for fault in faults {
            report.add(
                OutsideScrub.Finding(
                    kind: fault.kind, key: copy.key(segment: fault.segment), object: claim == nil ? object : nil, claim: claim))
        }
    }
}
