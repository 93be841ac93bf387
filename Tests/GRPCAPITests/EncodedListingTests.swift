import Foundation
import GRPCAPI
import MetadataState
import NIOCore
import SharedOperations
import SwiftProtobuf
import Testing

@Suite struct EncodedListingTests {
    private var page = ListObjectsPage(objects: [], commonPrefixes: [Array("a/".utf8), Array("zü/".utf8)], nextStartAfter: nil)
    private var expected = RPCListObjectsResponse.with { $0.commonPrefixes = ["a/", "zü/"] }

    /// Numbers and lengths lie on both sides of where a varint grows.
    init() {
        let numbers: [UInt64] = [0, 1, 127, 128, 16_383, 16_384, 1 << 56, .max]
        for (index, length) in [0, 1, 125, 126, 127, 128, 16_384, 5].enumerated() {
            let key = "k\(index)" + String(repeating: "é", count: 20 * index)
            let etag = EntityTag(digest: Array(0..<(index % 2 == 0 ? 16 : 32)), partCount: [0, 9, 10_000][index % 3])
            let (size, time, revision, lease) = (
                numbers[index], numbers[7 - index], numbers[(index + 3) % 8], numbers[index / 2]
            )
            page.objects.append(
                ListedObject(
                    key: ObjectKey(validated: Array(key.utf8)), etag: etag, size: size, lastModifiedMilliseconds: time,
                    storageClass: nil, owner: Owner(canonicalID: "", displayName: ""), checksumAlgorithm: nil, checksumKind: nil
                ))
            page.stamps.append(ListedStamp(revision: revision, lease: lease))
            var entry = RPCListObjectsResponse.Entry()
            (entry.key, entry.etag, entry.size, entry.modifiedMs) = (key, etag.unquoted, size, time)
            (entry.revision, entry.lease) = (revision, lease)
            let body = [UInt8](repeating: UInt8(index), count: length)
            let range = page.bodyBytes.count..<page.bodyBytes.count + length
            page.bodyBytes += body
            page.bodies.append(index == 7 ? .tooLarge : index == 3 ? .description(range) : .data(range))
            if index == 3 { entry.content.external = Data(body) } else if index != 7 { entry.content.data = Data(body) }
            expected.objects.append(entry)
        }
    }

    @Test("A page has the bytes that the generated code would write", arguments: [true, false])
    mutating func bytes(showsBodies: Bool) throws {
        if !showsBodies { for index in expected.objects.indices { expected.objects[index].clearContent() } }
        var listing = EncodedListing(page, showsBodies: showsBodies, fullByteCount: .max)
        guard case .complete = listing.fill() else { throw EngineError(.invalidArgument, "one message was expected") }
        #expect(Array(buffer: listing.take()) == (try expected.serializedBytes()))
    }

    @Test("A full message has the common prefixes before its last key, and no later ones")
    func split() throws {
        var listing = EncodedListing(page, showsBodies: true, fullByteCount: 300)
        var messages: [RPCListObjectsResponse] = []
        var isComplete = false
        while !isComplete {
            if case .complete = listing.fill() { isComplete = true }
            messages.append(try RPCListObjectsResponse(serializedBytes: Array(buffer: listing.take())))
        }
        #expect(messages.map(\.commonPrefixes) == [["a/"], [], ["zü/"]])
        #expect(messages.flatMap(\.objects) == expected.objects)
    }
}
