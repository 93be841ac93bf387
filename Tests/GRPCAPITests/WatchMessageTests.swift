import Engines
import Foundation
import GRPCAPI
import MetadataState
import NIOCore
import SwiftProtobuf
import Testing

@Suite("Messages of a watch that are put together from encoded pieces")
struct WatchMessageTests {
    @Test(
        "SwiftProtobuf reads what was meant, with numbers and bodies of any length",
        arguments: [UInt64(0), 127, 128, 1 << 35, .max], [0, 127, 128, 1 << 17])
    func decoding(number: UInt64, byteCount: Int) throws {
        let position = CommitPosition(index: number, offset: 3)
        let record = ChangeRecord(
            .objectCreated, timestamp: 1, precedingByteCount: 0, cause: ChangeCause(actor: "a"), bucket: "data",
            bucketID: BucketID(1), key: Array("key".utf8), tags: [ResourceTag(key: "k", value: "v")])
        let change = FeedChange(ListedChange(position: position, record: record))
        let content = RPCContent.with { $0.data = .init(repeating: 7, count: byteCount) }
        var message = WatchMessage()
        try message.append(change, history: number, withTags: false, content: nil)
        try message.append(change, history: number, withTags: true, content: try WatchMessage.encode(content))
        try message.append(change, history: number, withTags: false, content: ByteBuffer())
        let first = try RPCWatchResponse(
            serializedBytes: Array(message.finish(at: position, history: number).readableBytesView))
        #expect(first.changes.map(\.key) == ["key", "key", "key"] && first.changes.map(\.tags.count) == [0, 1, 0])
        #expect(first.changes.map(\.hasContent) == [false, true, false] && first.changes[1].content == content)
        #expect(first.position == first.changes[0].position && first.midTransaction)

        let end = CommitPosition(index: number, offset: .max)
        let second = try RPCWatchResponse(serializedBytes: Array(message.finish(at: end, history: number).readableBytesView))
        #expect(second == .with { $0.position = .with { ($0.history, $0.index, $0.offset) = (number, number, .max) } })
    }
}
