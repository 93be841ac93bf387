import InMemoryStorage
import KeyValueStore
import MetadataState
import Testing

@Suite struct CoordinationCheckTests {
    @Test("The checker finds each record that is missing, damaged or outdated, without the help of the digest")
    func tampering() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let lease = try harness.grant()
        var states: [[[UInt8]: [UInt8]]] = []
        for key in ["1", "2"] {
            try harness.make(Sample.grant.change)
            for name in [key, "shared"] { try harness.make(Sample.put(key, lease: lease, Sample.external(name))) }
            states.append(try records(of: harness))
        }
        try harness.make(Sample.put("b", "k"))
        try harness.expectConsistent()
        let present = try records(of: harness)
        #expect(present.count == 13)
        for (key, value) in present {
            let wrong: [[UInt8]?] = [nil, value + [0]] + states.map { $0[key] }
            for other in wrong where other != value {
                let transaction = harness.store.makeTransaction()
                if let other {
                    transaction.put(other, for: key, in: KeySchema.system)
                } else {
                    transaction.delete(key, in: KeySchema.system)
                }
                let problems = try StateChecker.check(transaction).problems
                #expect(problems.contains { $0 != "the stored digest does not match the records" }, "\(key)")
            }
        }
    }

    private func records(of harness: ApplyHarness) throws -> [[UInt8]: [UInt8]] {
        let system = try harness.contents()[0]
        let all = Dictionary(
            uniqueKeysWithValues: stride(from: 0, to: system.count, by: 2).map { (system[$0], system[$0 + 1]) })
        return all.filter { key, _ in ["coordination", "lease", "external", "release"].contains { key.starts(with: $0.utf8) } }
    }
}
