import Authorization
import FoundationEssentials
import GRPCAPI
import GRPCServer
import MetadataState
import NIOCore
import RandomTestKit
import SwiftProtobuf
import Testing

@Suite("The frequent messages without SwiftProtobuf")
struct DirectCodingTests {
    private static let put = RPCPutObjectRequest.with {
        ($0.object.bucket, $0.object.key, $0.object.lease, $0.consistency) = ("bucket", "größe/\u{FEFF}key", 1 << 62, .eventual)
        ($0.object.conditions.ifAbsent, $0.object.conditions.ifRevision) = (true, 0)
        ($0.object.attributes.contentType, $0.data) = ("text/plain", Data("value".utf8))
    }
    private static let get = RPCGetObjectRequest.with {
        ($0.bucket, $0.key, $0.versionID, $0.withoutBody) = ("bucket", "\u{FEFF}key", "null", true)
        ($0.read.consistency, $0.read.maxStalenessMs, $0.read.minIndex) = (.boundedStaleness, .max, 300)
    }
    private static let commit = RPCCommitRequest.with {
        $0.operations = [.with { $0.put = put }, .with { $0.delete.key = "old" }, .with { $0.put = .init() }, .init()]
    }

    /// Compares both decoders on the message, and on damaged, cut and repeated forms of it.
    private func compare<Request: Message & Equatable & DirectlyDecoded>(_ message: Request, seed: UInt64) throws {
        let whole: [UInt8] = try message.serializedBytes()
        #expect(Request(direct: ByteBuffer(bytes: whole)) == message)
        var (random, acceptedCount) = (SplitMix64(seed: seed), 0)
        for _ in 0..<3000 {
            var bytes = random.chance(20) ? whole + whole : whole
            for _ in 0..<random.below(3) {
                bytes[random.below(bytes.count)] = UInt8(random.below(random.pick([4, 48, 256])))
            }
            if random.chance(20) { bytes.removeLast(random.below(bytes.count)) }
            guard let direct = Request(direct: ByteBuffer(bytes: bytes)) else { continue }
            acceptedCount += 1
            try #require(direct == (try? Request(serializedBytes: bytes)), "seed \(seed): \(bytes)")
        }
        #expect((500..<3000).contains(acceptedCount))
    }

    @Test("A request is decoded as SwiftProtobuf would, or left to it")
    func requests() throws {
        let seed = UInt64.random(in: .min ... .max)
        try compare(Self.put, seed: seed)
        try compare(Self.get, seed: seed)
        try compare(Self.commit, seed: seed)
    }

    private func decoded<Response: Message>(_ message: GRPCEncodedMessage) throws -> Response {
        var bytes = message.bytes
        #expect(bytes.readInteger(as: UInt8.self) == 0)
        let length = bytes.readInteger(as: UInt32.self)
        #expect(length == UInt32(bytes.readableBytes))
        return try Response(decoding: bytes)
    }

    /// The shortest and the longest.
    private static let results = [
        PutObjectResult(
            versionID: .null, etag: EntityTag(high: 0, low: 1), size: 0, lastModifiedMilliseconds: 0, checksum: nil,
            bucketVersioning: .unversioned),
        PutObjectResult(
            versionID: .version(CommitPosition(index: .max, offset: .max)),
            etag: EntityTag(digest: Array(1...32), partCount: 10_000), size: .max, lastModifiedMilliseconds: .max,
            checksum: nil,
            bucketVersioning: .enabled, revision: .max),
    ]

    @Test("The response to a put or a transaction is the message of its results", arguments: [0, UInt64.max])
    func puts(appliedIndex: UInt64) throws {
        var direct = EncodedCommitResponse(resultCount: 1, appliedIndex: appliedIndex)
        var expected = RPCCommitResponse.with { $0.appliedIndex = appliedIndex }
        for result in Self.results {
            let put = RPCPutObjectResponse(result, appliedIndex: appliedIndex)
            #expect(try decoded(GRPCEncodedMessage(result, appliedIndex: appliedIndex)) == put)
            let others: [RPCCommitResponse.Result] = [.init(), .with { $0.get.data = Data(count: 20_000) }]
            direct.append(result)
            for other in others { try direct.append(other) }
            expected.results += [.with { ($0.put, $0.revision) = (put, result.revision) }] + others
        }
        #expect(try decoded(direct.message) == expected)
    }

    @Test(
        "The response to a get is the message of its object", arguments: [0, 1, 127, 128, 16_384],
        [nil, 0, 1, 128 << 10] as [Int?])
    func gets(textByteCount: Int, bodyByteCount: Int?) throws {
        let text = String(repeating: "x", count: textByteCount)
        let attributes = StoredAttributes(
            contentType: text + "1", cacheControl: text + "2", contentDisposition: text + "3", contentEncoding: text + "4",
            contentLanguage: text + "5", expires: text,
            userMetadata: [.init(name: "a", value: text), .init(name: "b", value: "c")],
            tags: [ResourceTag(key: "k", value: text), ResourceTag(key: "l", value: "v")])
        let request = ClientRequest(
            .getObject, bucket: "bucket", key: Array("é\(text.prefix(1000))".utf8), by: .anonymous,
            from: RequestOrigin(address: nil, isSecure: false), nowMilliseconds: 0)
        let bytes = bodyByteCount.map { ByteBuffer(repeating: 7, count: $0) }
        for (result, isPlain) in [(Self.results[0], true), (Self.results[1], true), (Self.results[1], false)] {
            var info = ObjectInfo(
                versionID: result.versionID, isLatest: true, etag: result.etag, size: result.size,
                lastModifiedMilliseconds: result.lastModifiedMilliseconds,
                attributes: isPlain ? StoredAttributes() : attributes,
                checksum: nil, owner: Owner(canonicalID: text, displayName: ""), bucketVersioning: .enabled, parts: [])
            (info.revision, info.lease, info.isExternal) = (result.revision, result.revision / 2, !isPlain)
            let direct = GRPCEncodedMessage(info, bytes, bucket: request.bucket, key: request.key)
            #expect(try decoded(direct) == RPCGetObjectResponse(info, bytes, request))
        }
    }
}
