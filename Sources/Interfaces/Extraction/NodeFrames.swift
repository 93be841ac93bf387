import AdminDocuments
import Checksum
import Engines
import MetadataState
package import NIOCore

/// The body of a request to a node: the step, and then any content in frames. Each has a checksum, because the node cannot
/// check a ciphertext in any other way.
package struct NodeRequest: Sendable {
    fileprivate static let frameByteCount = 128 << 10
    /// With the longest manifest, or the longest lifecycle rules.
    fileprivate static let stepByteCountMax = 4 << 20

    /// It asks for nothing, and so only shows that the caller is admitted.
    package static let greeting = NodeRequest(.greet)

    private let step: [UInt8]
    private let content: (reader: any ObjectBodyReader, byteCount: UInt64)?
    /// If its answer is lost, its outcome is unknown.
    package let writes: Bool

    init(_ step: NodeStep, content: (any ObjectBodyReader, UInt64)? = nil) {
        (self.step, self.content) = (AdminJSON.encode(step), content)
        writes = if case .write = step { true } else { false }
    }

    package var byteCount: UInt64 {
        let (count, frame) = (content?.byteCount ?? 0, UInt64(Self.frameByteCount))
        return UInt64(step.count + 8) + count + 4 * ((count + frame - 1) / frame)
    }

    /// It can be repeated, for another node.
    package func write(to send: (ByteBuffer) async throws -> Void) async throws {
        var head = ByteBuffer(integer: UInt32(step.count), endianness: .little)
        head.writeImmutableBuffer(ByteBuffer(bytes: step).withChecksum)
        try await send(head)
        guard let (reader, byteCount) = content else { return }
        for start in stride(from: 0, to: byteCount, by: Self.frameByteCount) {
            let count = Int(min(UInt64(Self.frameByteCount), byteCount - start))
            var frame = ByteBufferAllocator().buffer(capacity: count + 4)
            while case let done = frame.readableBytes, done < count {
                frame.writeImmutableBuffer(try await reader.read(at: start + UInt64(done), maxByteCount: count - done))
            }
            try await send(frame.withChecksum)
        }
    }
}

/// Reads a `NodeRequest` on the node, once and in order.
actor ReceivedRequest: ObjectBodyReader {
    private let next: @Sendable () async throws -> ByteBuffer?
    private var unread = ByteBuffer()
    private var frame = ByteBuffer()
    private var position: UInt64 = 0
    private var contentByteCount: UInt64 = 0
    /// The cause of a failed `read`, which the protocol's error cannot carry.
    private(set) var failure: (any Error)?

    init(_ next: @escaping @Sendable () async throws -> ByteBuffer?) { self.next = next }

    nonisolated var inlineBytes: ByteBuffer? { nil }

    func step() async throws -> NodeStep {
        var head = try await take(4)
        guard let count = head.readInteger(endianness: .little, as: UInt32.self), count <= NodeRequest.stepByteCountMax,
            let step = try? AdminJSON.decode(NodeStep.self, Array(buffer: try await take(Int(count) + 4).checked()))
        else { throw MalformedExtraction("it does not begin with a step of an extraction") }
        return step
    }

    func expect(contentByteCount: UInt64) { self.contentByteCount = contentByteCount }

    func read(at offset: UInt64, maxByteCount: Int) async throws(EngineError) -> ByteBuffer {
        guard offset == position else { throw EngineError(.invalidArgument, "a request is read only once") }
        if frame.readableBytes == 0, position < contentByteCount {
            let count = Int(min(UInt64(NodeRequest.frameByteCount), contentByteCount - position))
            do { frame = try await take(count + 4).checked() } catch {
                failure = error
                throw EngineError(.invalidArgument, "\(error)")
            }
        }
        let bytes = frame.readSlice(length: min(maxByteCount, frame.readableBytes)) ?? ByteBuffer()
        position += UInt64(bytes.readableBytes)
        return bytes
    }

    /// A client that is still sending may never see the answer.
    func skipRest() async throws { while failure == nil, try await next() != nil {} }

    private func take(_ count: Int) async throws -> ByteBuffer {
        var bytes = ByteBuffer()
        while true {
            if var piece = unread.readSlice(length: min(count - bytes.readableBytes, unread.readableBytes)) {
                bytes.writeBuffer(&piece)
            }
            if bytes.readableBytes == count { return bytes }
            guard let more = try await next() else { throw MalformedExtraction("it ends early") }
            unread = more
        }
    }
}

extension ByteBuffer {
    private var checksum: UInt32 { unsafe withUnsafeReadableBytes { unsafe CRC32C.checksum($0) } }

    var withChecksum: ByteBuffer {
        var bytes = self
        bytes.writeInteger(checksum, endianness: .little)
        return bytes
    }

    /// The inverse of `withChecksum`.
    func checked() throws -> ByteBuffer {
        var rest = self
        guard readableBytes >= 4, let bytes = rest.readSlice(length: readableBytes - 4),
            rest.readInteger(endianness: .little, as: UInt32.self) == bytes.checksum
        else { throw MalformedExtraction("it was damaged on its way") }
        return bytes
    }
}
