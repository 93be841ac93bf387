/// The lines that wait for a target, in order and bounded in bytes. A line counts as waiting until the target has taken it.
package struct LineQueue: Sendable {
    package struct Figures: Sendable, Equatable {
        package var waitingByteCount = 0
        package var waitingCount = 0
        package var writtenCount = 0
        package var droppedCount = 0

        package init() {}
    }

    private struct Batch {
        var bytes: ArraySlice<UInt8>
        var lineCount = 1
        /// It has been handed out, so appending would copy it.
        var isSealed = false
    }

    /// Half of what nginx accepts in a request by default.
    package static let batchByteCountMax = 512 << 10

    package private(set) var figures = Figures()
    private let byteCountMax: Int
    private var batches: [Batch] = []

    package init(byteCountMax: Int) { self.byteCountMax = byteCountMax }

    /// Drops the line if there is no room. The last quarter of the room is a reserve.
    package mutating func add(_ line: [UInt8], mayUseReserve: Bool) {
        guard figures.waitingByteCount + line.count <= (mayUseReserve ? byteCountMax : byteCountMax / 4 * 3) else {
            figures.droppedCount += 1
            return
        }
        figures.waitingByteCount += line.count
        figures.waitingCount += 1
        let last = batches.count - 1
        guard last >= 0, !batches[last].isSealed, batches[last].bytes.count + line.count <= Self.batchByteCountMax else {
            var bytes = line[...]
            bytes.reserveCapacity(Self.batchByteCountMax)
            return batches.append(Batch(bytes: bytes))
        }
        batches[last].bytes += line
        batches[last].lineCount += 1
    }

    /// Whether there is more to deliver than the batch that is still filling.
    package var hasBacklog: Bool { batches.count > 1 || batches.first?.isSealed == true }

    /// The oldest lines, which stay in the queue. Empty if none wait.
    package mutating func oldest() -> ArraySlice<UInt8> {
        guard !batches.isEmpty else { return [] }
        batches[0].isSealed = true
        return batches[0].bytes
    }

    /// Removes the start of what `oldest` has returned.
    package mutating func remove(byteCount: Int, isWritten: Bool) {
        guard byteCount > 0 else { return }
        let lineCount: Int
        if byteCount == batches[0].bytes.count {
            lineCount = batches.removeFirst().lineCount
        } else {
            lineCount = batches[0].bytes.prefix(byteCount).count { $0 == .lineFeed }
            batches[0].bytes = batches[0].bytes.dropFirst(byteCount)
            batches[0].lineCount -= lineCount
        }
        figures.waitingByteCount -= byteCount
        figures.waitingCount -= lineCount
        if isWritten { figures.writtenCount += lineCount } else { figures.droppedCount += lineCount }
    }
}
