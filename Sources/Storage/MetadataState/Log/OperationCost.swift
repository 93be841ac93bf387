/// Work in the apply loop. It is counted instead of timed, so it is the same on every machine.
package struct OperationCost: Hashable, Sendable {
    /// Work that can be divided continues in another entry once it has gone through so many bytes of stored records.
    package static let pieceByteCount = 2 << 20

    /// Point reads and seeks.
    package var readCount: Int
    /// Steps of a cursor, which take less than half as long.
    package var stepCount: Int
    package var writeCount: Int
    /// Keys and values that are read or written.
    package var byteCount: Int

    package init(reads: Int = 0, steps: Int = 0, writes: Int = 0, bytes: Int = 0) {
        (readCount, stepCount, writeCount, byteCount) = (reads, steps, writes, bytes)
    }

    package static func + (left: Self, right: Self) -> Self {
        Self(
            reads: left.readCount + right.readCount, steps: left.stepCount + right.stepCount,
            writes: left.writeCount + right.writeCount, bytes: left.byteCount + right.byteCount)
    }

    package static func * (cost: Self, count: Int) -> Self {
        Self(
            reads: cost.readCount * count, steps: cost.stepCount * count, writes: cost.writeCount * count,
            bytes: cost.byteCount * count)
    }

    package func covers(_ work: Self) -> Bool {
        work.readCount <= readCount && work.stepCount <= stepCount && work.writeCount <= writeCount
            && work.byteCount <= byteCount
    }
}

extension MetadataChange {
    /// On the worst state, without `OperationCost.entry`.
    package var cost: OperationCost {
        var visitor = Cost()
        return accept(&visitor)
    }

    private struct Cost: RequestVisitor {
        func visit(_ request: some LoggedRequest) -> OperationCost { request.cost }
    }
}

extension MetadataOperation.Payload {
    /// On the worst state. Old logs may exceed it (`ApplyRules.boundsWork`).
    package var cost: OperationCost { changes.reduce(.entry) { $0 + $1.cost } }
}
