import KeyValueStore

private let first = ContractFamilies.first
private let second = ContractFamilies.second
private let large = ContractFamilies.large

extension ContractCase {
    func readsOwnWrites(_ harness: some KeyValueStoreHarness) throws {
        let store = try harness.open(families: ContractFamilies.all)
        try store.write { transaction in
            transaction.put([1], for: [1], in: first)
            transaction.put([1], for: [2], in: first)
        }
        let transaction = store.makeTransaction()
        try expectEqual(transaction.get([1], in: first), [1], "before the write")
        transaction.put([5], for: [1], in: first)
        transaction.delete([2], in: first)
        transaction.put([], for: [3], in: first)
        try expectEqual(transaction.get([1], in: first), [5], "an overwritten key")
        try expectEqual(transaction.get([2], in: first), nil, "a deleted key")
        try expectEqual(transaction.get([3], in: first), [], "a new key with an empty value")
        try expectEqual(transaction.get([1], in: second), nil, "the key in another family")
        try expectEqual(store.makeSnapshot().get([1], in: first), [1], "outside, before the commit")
        try store.commit(transaction, durability: .buffered)
        let expected = [Record(key: [1], value: [5]), Record(key: [3], value: [])]
        try expectEqual(store.makeSnapshot().records(in: first), expected, "outside, after the commit")
    }

    func lastWriteWins(_ harness: some KeyValueStoreHarness) throws {
        let store = try harness.open(families: ContractFamilies.all)
        try store.write { transaction in
            for round in UInt8(0)..<100 { transaction.put([round], for: [1], in: first) }
            transaction.put([1], for: [2], in: first)
            transaction.delete([2], in: first)
            transaction.delete([3], in: first)
            transaction.put([3], for: [3], in: first)
        }
        let expected = [Record(key: [1], value: [99]), Record(key: [3], value: [3])]
        try expectEqual(store.makeSnapshot().records(in: first), expected, "after the commit")
    }

    func dropped(_ harness: some KeyValueStoreHarness) throws {
        let store = try harness.open(families: ContractFamilies.all)
        do {
            let transaction = store.makeTransaction()
            transaction.put([1], for: [1], in: first)
        }
        try store.flush()
        try expectEqual(store.makeSnapshot().records(in: first), [], "records")
        try expectEqual(store.makeTransaction().get([1], in: first), nil, "in the next transaction")
    }

    func atomic(_ harness: some KeyValueStoreHarness) throws {
        let store = try harness.open(families: ContractFamilies.all)
        for round in UInt8(1)...20 {
            let transaction = store.makeTransaction()
            for family in ContractFamilies.all { transaction.put([round], for: [0], in: family) }
            for family in ContractFamilies.all {
                let seen = try store.makeSnapshot().get([0], in: family)
                try expectEqual(seen, round == 1 ? nil : [round - 1], "\(family.name) before the commit")
            }
            try store.commit(transaction, durability: round % 2 == 0 ? .synced : .buffered)
            let snapshot = store.makeSnapshot()
            for family in ContractFamilies.all {
                try expectEqual(snapshot.get([0], in: family), [round], "\(family.name) after the commit")
            }
        }
    }

    func rewriting(_ harness: some KeyValueStoreHarness) throws {
        let store = try harness.open(families: ContractFamilies.all)
        let transaction = store.makeTransaction()
        // A read compares with a few hundred writes one by one, and sorts more. Keys of one byte have the same fingerprint.
        for count in [3, 100, 1000, 31, 1, 2] {
            for number in 1...count {
                transaction.put([UInt8(number % 256)], for: [1], in: first)
                transaction.put([0], for: [3], in: first)
            }
            try expectEqual(transaction.get([1], in: first), [UInt8(count % 256)], "after \(count) writes")
            try expectEqual(transaction.get([2], in: first), nil, "another key after \(count) writes")
        }
        let savepoint = transaction.savepoint
        transaction.delete([1], in: first)
        try expectEqual(transaction.get([1], in: first), nil, "after a deletion")
        for _ in 0..<1000 { transaction.put([9], for: [2], in: first) }
        try expectEqual(transaction.get([2], in: first), [9], "after sorting across the savepoint")
        // Large writes, and all beyond the size of a batch, are kept in another way.
        let filling = [UInt8](repeating: 0, count: 100_000)
        func fill() {
            let piece = [UInt8](repeating: 0, count: 8192)
            for _ in 0...TransactionWork.batchByteCountMax / piece.count { transaction.put(piece, for: [4], in: large) }
        }
        for value in [filling, [6], filling] {
            transaction.put(value, for: [2], in: first)
            try expectEqual(transaction.get([2], in: first), value, "among large and small writes")
        }
        fill()
        transaction.put([8], for: [2], in: first)
        try expectEqual(transaction.get([2], in: first), [8], "in an oversized transaction")
        transaction.rollBack(to: savepoint)
        try expectEqual(transaction.get([2], in: first), nil, "a later key after a rollback")
        try expectEqual(transaction.get([1], in: first), [2], "after a rollback")
        transaction.delete([1], in: first)
        transaction.put(filling, for: [5], in: large)
        transaction.put([6], for: [5], in: large)
        transaction.put([6], for: [6], in: large)
        transaction.put(filling, for: [6], in: large)
        fill()
        transaction.delete([4], in: large)
        transaction.put([7], for: [1], in: first)
        let oversized = transaction.savepoint
        transaction.delete([1], in: first)
        transaction.rollBack(to: oversized)
        try store.commit(transaction, durability: .buffered)
        try expectEqual(store.makeSnapshot().get([1], in: first), [7], "after the commit")
        try expectEqual(store.makeSnapshot().get([4], in: large), nil, "a deleted key after the commit")
        try expectEqual(store.makeSnapshot().get([5], in: large), [6], "a small write over a large one")
        try expectEqual(store.makeSnapshot().get([6], in: large), filling, "a large write over a small one")
    }

    func copying(_ harness: some KeyValueStoreHarness) throws {
        let store = try harness.open(families: ContractFamilies.all)
        let transaction = store.makeTransaction()
        var bytes = [UInt8](repeating: 7, count: 5_000)
        unsafe bytes.withUnsafeBytes { unsafe transaction.put(copying: $0, for: [1], in: large) }
        unsafe transaction.put(copying: UnsafeRawBufferPointer(start: nil, count: 0), for: [2], in: large)
        for index in bytes.indices { bytes[index] = 0 }
        try expectEqual(transaction.get([1], in: large), Array(repeating: 7, count: 5_000), "in the transaction")
        try store.commit(transaction, durability: .buffered)
        let snapshot = store.makeSnapshot()
        try expectEqual(snapshot.get([1], in: large), Array(repeating: 7, count: 5_000), "after the commit")
        try expectEqual(snapshot.get([2], in: large), [], "from no memory")
    }
}
