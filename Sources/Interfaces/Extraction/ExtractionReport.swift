/// What an extraction has done, or would do.
package struct ExtractionReport: Sendable, Encodable {
    package struct Sum: Sendable, Encodable {
        package var keys = 0
        package var bytes: UInt64 = 0
    }

    package struct Key: Sendable, Encodable {
        package let key: String
        package let outcome: ExtractionOutcome
        package let bytes: UInt64
        /// Why it has failed.
        package let reason: String?
    }

    /// Of each outcome.
    private static let sampleCount = 10

    package let isDone: Bool
    package private(set) var sums = Dictionary(uniqueKeysWithValues: ExtractionOutcome.allCases.map { ($0.rawValue, Sum()) })
    /// The first few of each outcome.
    package private(set) var keys: [Key] = []
    /// About the target as a whole.
    package internal(set) var remarks: [String] = []

    package subscript(outcome: ExtractionOutcome) -> Sum { sums[outcome.rawValue, default: Sum()] }

    package var keyCount: Int { sums.values.reduce(0) { $0 + $1.keys } }

    /// Each is shown once, however many keys it concerns.
    mutating func add(remark: String?) {
        if let remark, !remarks.contains(remark) { remarks.append(remark) }
    }

    mutating func add(_ key: Key) {
        sums[key.outcome.rawValue, default: Sum()].keys += 1
        sums[key.outcome.rawValue, default: Sum()].bytes &+= key.bytes
        if self[key.outcome].keys <= Self.sampleCount { keys.append(key) }
    }
}
