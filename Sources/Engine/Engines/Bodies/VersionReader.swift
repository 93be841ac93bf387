import BodyIdentity
package import MetadataState
package import NIOCore
import RequestLog

/// Reads the bytes of one version: kept inline, in one stored body, or in the parts of a multipart object. May be used from
/// several tasks.
package struct VersionReader: ObjectBodyReader {
    package var inlineBytes: ByteBuffer? { content.inlineBytes }
    private let content: ObjectContent
    /// Nil where all bytes are inline.
    private let pinned: PinnedBodies?

    /// All bytes are inline.
    init(_ content: ObjectContent) {
        self.content = content
        pinned = nil
    }

    /// Pins the bodies, and ends the lookup that has found them.
    init(_ content: ObjectContent, reader: any StoredBodyReader, ending lookup: UInt64, in lifetimes: BodyLifetimes) {
        self.content = content
        pinned = PinnedBodies(of: content, reader: reader, ending: lookup, in: lifetimes)
    }

    package func read(at offset: UInt64, maxByteCount: Int) async throws(EngineError) -> ByteBuffer {
        try await read(at: offset, maxByteCount: maxByteCount, until: nil)
    }

    package func read(at offset: UInt64, maxByteCount: Int, until end: UInt64?) async throws(EngineError) -> ByteBuffer {
        guard offset < content.byteCount, maxByteCount > 0 else { return ByteBuffer() }
        let segment = content.segment(at: offset)
        let start = offset - segment.start
        let count = Int(min(UInt64(maxByteCount), segment.length - start))
        switch segment.place {
        case .inline(let inlineOffset):
            let position = content.inline.readerIndex + inlineOffset + Int(start)
            guard let bytes = content.inline.getSlice(at: position, length: count) else {
                throw EngineError(.corruption, "the size of an object's inline data does not match its record")
            }
            return bytes
        case .stored(let body):
            guard let pinned else { preconditionFailure("a stored body is read that was not pinned") }
            let plan = end.map { ReadPlan(content: content, range: offset..<min(max($0, offset + 1), content.byteCount)) }
            let waiting = Phase.disk.enter()
            defer { waiting.end() }
            do throws(BodyStoreError) {
                return try await pinned.reader.read(body, at: start, maxByteCount: count, plan: plan)
            } catch { throw error.reported }
        }
    }
}

/// Stored bodies that are not deleted before this is released.
private final class PinnedBodies: Sendable {
    let reader: any StoredBodyReader
    private let set: BodySet?
    /// Empty if there is a set.
    private let ids: [BodyID]
    private let lifetimes: BodyLifetimes

    init(of content: ObjectContent, reader: any StoredBodyReader, ending lookup: UInt64, in lifetimes: BodyLifetimes) {
        set = content.bodySet
        ids = content.bodySet == nil ? content.storedBodies : []
        self.reader = reader
        self.lifetimes = lifetimes
        if let set { lifetimes.pin(set) }
        lifetimes.endLookup(lookup, pinning: ids)
    }

    deinit {
        if let set { lifetimes.unpin(set) } else { lifetimes.unpin(ids) }
    }
}
