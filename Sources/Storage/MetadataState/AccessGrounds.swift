import Crypto

/// The access records that a decision has read. A write that names them fails with `.accessChanged` if one of them differs by then.
///
/// This costs more than naming a version, but changes of other records cannot outdate it.
package struct AccessGrounds: Hashable, Sendable {
    package struct Record: Hashable, Sendable {
        let key: String
        /// 0 if the record does not exist.
        let fingerprint: UInt64
    }

    /// The changes of a transaction share their caller's list, so they can be merged without comparing records.
    private(set) var lists: [[Record]]

    package init(_ records: [Record]) { lists = [records] }

    /// The key of no access record begins with it.
    static let bucketPrefix = "bucket:"

    /// The documents of another bucket than the one that is written to. Only the state machine can tell whether these grounds hold.
    package init(documents: CommitPosition?, of bucket: String) {
        self.init([Record(key: Self.bucketPrefix + bucket, fingerprint: documents?.index ?? 0)])
    }

    package static func fingerprint(of value: [UInt8]) -> UInt64 {
        let number: UInt64 = SHA256.hash(data: value).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
        return max(1, number)
    }

    package func hold(in records: AccessRecords) -> Bool { lists.joined().allSatisfy { records.ground($0.key) == $0 } }

    /// - Returns: false if the two turn out to contradict each other. The result can then never hold.
    @discardableResult
    package mutating func add(_ other: AccessGrounds) -> Bool {
        for list in other.lists where !lists.contains(list) {
            lists.append(list)
            for known in lists {
                for (left, right) in zip(known, list) where left.key == right.key && left != right { return false }
            }
        }
        return true
    }
}
