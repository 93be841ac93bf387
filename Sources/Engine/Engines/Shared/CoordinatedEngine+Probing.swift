package import BodyIdentity
import KeyValueStore
package import MetadataState
import ObjectDataStore

/// Returns why a data key cannot be unwrapped, as a sentence for clients, or nil if it can.
package typealias KeyCheck = @Sendable (WrappedKey) async -> String?

/// Why stored content cannot be read right now.
package enum Unreadable: Sendable, CustomStringConvertible {
    case key(String)
    case body(EngineError)

    package var description: String {
        switch self {
        case .key(let reason): reason
        case .body(let error): error.description
        }
    }
}

/// One look at something that a replacement needs.
private enum Probe: Sendable {
    case key(WrappedKey)
    case bytes(StoredBody, Range<UInt64>)

    /// Objects up to this size are read in full.
    static let wholeByteCountMax: UInt64 = 16 << 20
    /// The same for a copy that replaces nothing. Reading more would cost several times what the copy itself does.
    static let copiedByteCountMax: UInt64 = 2 << 20
    /// Of all those that one request renames.
    static let requestByteCountMax: UInt64 = 128 << 20
    /// Covers every segment of 8 GiB, in a few seconds even with a distant store.
    static let blockCountMax: UInt64 = 1024
    static let parallelCount = 16
    /// A failure that comes later than this ends the probing, so that a silent service is not waited for again and again.
    static let patience = Duration.seconds(10)

    /// Each with the place of its replacement. Content that is not read in full is read where a read has failed before, and at the
    /// end of each segment, which shows its length too. Beyond `blockCountMax`, the segments are sampled evenly.
    /// - Parameter replacements: nil for the source of a copy.
    static func all(for replacements: [Replacement]?, _ needs: [Replacement.Needs], _ reader: any StoredBodyReader) -> [(
        place: Int, probe: Probe
    )] {
        let total = needs.flatMap(\.bodies).reduce(0) { $0 + OutsideSegments(length: $1.length).count }
        let step = (total + blockCountMax - 1) / blockCountMax
        var probes: [(place: Int, probe: Probe)] = []
        var budget = requestByteCountMax
        for (place, need) in needs.enumerated() {
            if let key = need.key { probes.append((place, .key(key))) }
            let size = need.bodies.reduce(0) { $0 + $1.length }
            let isWhole =
                switch replacements?[place].source {
                case nil: size <= copiedByteCountMax
                case .successor?: size <= wholeByteCountMax
                // Its client knows that a copy can take long.
                case .copy?, .copiedPart?: true
                case .object?, .upload?: size <= min(wholeByteCountMax, budget)
                }
            if isWhole {
                budget -= min(budget, size)
                for body in need.bodies { probes.append((place, .bytes(body, 0..<body.length))) }
                continue
            }
            var next: UInt64 = 0
            for body in need.bodies {
                if let start = reader.failedOffset(in: body.id), start < body.length {
                    probes.append((place, .bytes(body, (start..<body.length).prefix(ObjectDataReader.byteCountMax))))
                }
                let segments = OutsideSegments(length: body.length)
                while next < segments.count {
                    probes.append((place, .bytes(body, segments.content(of: next).suffix(1))))
                    next += step
                }
                next -= segments.count
            }
        }
        return probes
    }
}

/// The state machine knows only the bodies that a promotion has lost. Missing files, segments and keys are found by looking.
extension CoordinatedEngine {
    package func probe(
        _ replacements: [Replacement], checkKey: @escaping KeyCheck
    ) async throws(EngineError) -> [Replacement: Unreadable] {
        if replacements.isEmpty { return [:] }
        let needs = try await pinnedNeeds(of: replacements)
        defer { bodies.lifetimes.unpin(needs.flatMap(\.bodies).map(\.id)) }
        let failures = await failures(of: Probe.all(for: replacements, needs, makeBodyReader(for: .backup)), checkKey)
        return Dictionary(failures.map { (replacements[$0.key], $0.value) }) { first, _ in first }
    }

    package func sharableBodies(
        of source: SharedSource, part: UInt16?, into bucket: String
    ) async throws(EngineError) -> [StoredBody] {
        guard runs(.sharedCopies) else { return [] }
        let found = try await read(.eventual) { reader throws(MetadataReadError) -> [StoredBody] in
            try reader.sharableBodies(of: source, part: part, into: bucket)
        }
        let probes = Probe.all(for: nil, [Replacement.Needs(bodies: found)], makeBodyReader(for: .backup))
        // Copying the bytes reports what is wrong with them.
        return await failures(of: probes, { _ in nil }).isEmpty ? found : []
    }

    /// By the places of the probes.
    private func failures(of probes: [(place: Int, probe: Probe)], _ checkKey: @escaping KeyCheck) async -> [Int: Unreadable] {
        let deadline = ContinuousClock.now + Probe.patience
        return await withTaskGroup(of: (Int, Unreadable?).self) { group in
            var waiting = probes[...]
            var failures: [Int: Unreadable] = [:]
            var runningCount = 0
            while true {
                while runningCount < Probe.parallelCount, let (place, probe) = waiting.popFirst() {
                    guard failures[place] == nil else { continue }
                    group.addTask { (place, await self.failure(of: probe, checkKey)) }
                    runningCount += 1
                }
                guard let (place, failure) = await group.next() else { break }
                runningCount -= 1
                guard let failure else { continue }
                failures[place] = failure
                if case .body(let error) = failure, error.code == .corruption { continue }
                if ContinuousClock.now > deadline { while let next = waiting.popFirst() { failures[next.place] = failure } }
            }
            return failures
        }
    }

    private func pinnedNeeds(of replacements: [Replacement]) async throws(EngineError) -> [Replacement.Needs] {
        _ = try await view(.linearizable)
        var needs: [Replacement.Needs] = []
        let lookup = bodies.lifetimes.beginLookup()
        defer { bodies.lifetimes.endLookup(lookup, pinning: needs.flatMap(\.bodies).map(\.id)) }
        needs = try await scan(.eventual) { reader throws(MetadataReadError) in
            try replacements.map { replacement throws(MetadataReadError) in
                try reader.metadata.needs(of: replacement, in: reader.bucket(replacement.bucket))
            }
        }
        return needs
    }

    private func failure(of probe: Probe, _ checkKey: KeyCheck) async -> Unreadable? {
        switch probe {
        case .key(let key): return await checkKey(key).map { .key($0) }
        case .bytes(let body, let range):
            do throws(BodyStoreError) {
                // As for a backup, any copy will do, but the cache will not.
                try await makeBodyReader(for: .backup).verify(body, range)
                return nil
            } catch {
                // A source that was deleted or overwritten meanwhile replaces nothing.
                let isNeeded = try? await read(.linearizable) { reader throws(MetadataReadError) in
                    try reader.metadata.bodyReference(body.id) != nil
                }
                return isNeeded == false ? nil : .body(error.reported)
            }
        }
    }
}
