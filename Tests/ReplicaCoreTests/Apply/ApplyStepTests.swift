import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("Committed entries are applied in batches")
struct ApplyStepTests {
    /// Entries behind the applied index; nil: one without a payload.
    private static func entries(_ bench: ApplyBench, _ byteCounts: [Int?]) -> ArraySlice<Entry> {
        byteCounts.enumerated().map { place, byteCount in
            Entry(
                index: bench.index + 1 + place, term: Term(2),
                payload: [UInt8](repeating: 1, count: byteCount ?? 0))
        }[...]
    }

    /// How many entries each batch has.
    private static func batches(
        _ entries: ArraySlice<Entry>, _ bench: ApplyBench, _ limits: ApplyLimits = ApplyLimits()
    ) throws -> [Int] {
        var rest = entries
        var counts: [Int] = []
        while case .batch(let batch)? = try bench.machine.nextStep(of: rest, within: limits) {
            #expect(batch == Array(rest.prefix(batch.count)))
            rest = rest.dropFirst(batch.count)
            counts.append(batch.count)
        }
        #expect(rest.isEmpty)
        return counts
    }

    @Test(
        "A batch ends at the limits, and has one entry at least",
        arguments: [
            (ApplyLimits(), [5]), (ApplyLimits(countMax: 2), [2, 2, 1]), (ApplyLimits(byteCountMax: 20), [2, 2, 1]),
            (ApplyLimits(byteCountMax: 30), [3, 2]), (ApplyLimits(byteCountMax: 9), [1, 1, 1, 1, 1]),
            (ApplyLimits(countMax: 0, byteCountMax: 0), [1, 1, 1, 1, 1]),
        ])
    func limits(limits: ApplyLimits, expected: [Int]) throws {
        let bench = try ApplyBench()
        #expect(try Self.batches(Self.entries(bench, [10, 10, 10, 10, 10]), bench, limits) == expected)
    }

    @Test("A batch ends at an entry that marks a digest")
    func marks() throws {
        let bench = try ApplyBench()
        #expect(try Self.batches(Self.entries(bench, [10, nil, nil, 10, nil]), bench) == [2, 1, 2])
    }

    @Test("An entry that replaces the state is alone, and so is one that only might have")
    func replacement() throws {
        var bench = try ApplyBench.restoring()
        let backup = try TestBackup(1, of: bench.store, bench.machine)
        let step = RestoreStep.replace(backup.replacement(ApplyBench.restore)).encoded()
        let operation = SessionOperation(
            session: ApplyBench.session(1), sequenceNumber: SequenceNumber(9), mark: SequenceNumber(1), kind: .restore,
            operation: step[...])
        func next(_ place: Int) throws -> (step: ApplyStep?, entry: Entry) {
            var entries = Array(Self.entries(bench, [10, 10, 10]))
            entries[place].payload = Payload(Command.operation(operation).encoded())
            return (try bench.machine.nextStep(of: entries[...], within: ApplyLimits()), entries[place])
        }
        for place in [0, 1] {
            guard case .batch(let batch)? = try next(place).step else {
                Issue.record("it was not prepared")
                return
            }
            #expect(batch.count == 1)
        }
        try bench.restore(.begin(ApplyBench.restore), sequenceNumber: 1)
        let (found, expected) = try next(0)
        guard case .replacement(let replacement, let entry)? = found else {
            Issue.record("the state is not replaced")
            return
        }
        #expect(replacement.file == backup.file && entry == expected)
    }
}
