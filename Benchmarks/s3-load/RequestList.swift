import NIOCore

/// Requests ready to be sent, end to end in one buffer: a million of them are one allocation.
struct RequestList: Sendable {
    private var bytes = ByteBuffer()
    private var ends: [Int] = []
    /// Sent after each head.
    var body = ByteBuffer()

    var count: Int { ends.count }

    mutating func append(_ head: String) {
        bytes.writeString(head)
        ends.append(bytes.writerIndex)
    }

    func head(_ index: Int) -> ByteBuffer {
        let start = index == 0 ? 0 : ends[index - 1]
        return bytes.getSlice(at: start, length: ends[index] - start) ?? ByteBuffer()
    }
}
