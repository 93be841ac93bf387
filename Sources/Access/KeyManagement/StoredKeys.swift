import Engines
import KeyValueStore
import Maintenance
import MetadataState

/// The key versions that this node's state depends on, with one object of each. It searches slowly, and needs no leader.
struct StoredKeys: Sendable {
    private(set) var samples: [KeyVersion: WrappedKeyScan.Finding] = [:]
    /// The whole state has been searched once.
    private(set) var isComplete = false
    private var place: [UInt8] = []
    /// What was applied when the last search began.
    private var searchedIndex: UInt64?
    private var dueAt = ContinuousClock.now

    /// Reads the next page if it is due, and drops the samples whose objects are gone or rewrapped.
    mutating func advance(in engine: some CoordinatedEngine, applied: UInt64) async throws(EngineError) {
        guard !place.isEmpty || applied != searchedIndex, .now >= dueAt else { return }
        let start = ContinuousClock.now
        // The uploads are a page of their own, and usually a short one.
        repeat {
            let page = try await Self.page(of: engine, from: place, countMax: 10_000)
            if place.isEmpty { searchedIndex = applied }
            for finding in page.findings {
                let version = KeyVersion(of: finding.request.expected)
                if samples.count < KeyAudit.sampleCountMax || samples[version] != nil { samples[version] = finding }
            }
            place = page.next ?? []
        } while place == [1]
        for (version, sample) in samples {
            let found = try await Self.page(of: engine, from: sample.place, countMax: 1).findings.first
            samples[version] = found.flatMap { KeyVersion(of: $0.request.expected) == version ? $0 : nil }
        }
        if place.isEmpty { isComplete = true }
        // A tenth of a thread for the first search, and a hundredth for later ones.
        dueAt = .now + min(start.duration(to: .now) * (isComplete ? 100 : 10), .seconds(15))
    }

    private static func page(of engine: some CoordinatedEngine, from place: [UInt8], countMax: Int) async throws(EngineError)
        -> WrappedKeyScan
    {
        try await engine.scan(.eventual) { reader throws(MetadataReadError) in
            try WrappedKeyScan(reader.metadata, from: place, countMax: countMax)
        }
    }
}
