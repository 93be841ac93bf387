import BodyIdentity
import MetadataState
import NIOCore
import ObjectDataStore
import RequestLog
import Synchronization

/// Reads each body from where it is now, and follows one that moves while it is being read.
final class PlacedReader: StoredBodyReader {
    /// Returns when this node's view has every acknowledged write.
    typealias CatchUp = @Sendable () async throws -> Void

    private let catchUp: CatchUp
    private let bodies: BodyRouter
    private let files: any StoredBodyReader
    private let copies: CopyReader
    /// Where the last read succeeded. A nil copy stands for the body's file.
    private let last = Mutex<(body: BodyID, copy: OutsideCopy?)?>(nil)

    init(_ bodies: BodyRouter, files: any StoredBodyReader, cache: SegmentCache?, catchUp: @escaping CatchUp) {
        self.catchUp = catchUp
        (self.bodies, self.files, copies) = (bodies, files, CopyReader(bodies, cache: cache))
    }

    func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int) async throws(BodyStoreError) -> ByteBuffer {
        try await read(body, at: offset, maxByteCount: maxByteCount, plan: nil)
    }

    func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int, plan: ReadPlan?) async throws(BodyStoreError)
        -> ByteBuffer
    {
        var copy = try await firstPlace(of: body.id)
        while true {
            let failure: BodyStoreError
            do throws(BodyStoreError) { return try await read(body, from: copy, offset, maxByteCount, plan) } catch {
                failure = error
            }
            if Task.isCancelled { throw failure }
            // A node that is behind may not have seen the move that took the bytes away.
            let now = try? await location(of: body.id, catchingUp: failure.isLoss)
            if let now, now.copy != copy {
                copy = now.copy
                continue
            }
            guard let failed = copy else { throw failure }
            // The file exists while the body moves back, and for this reader even if the object was then deleted.
            if let now, now.isLocal || !now.isReferenced,
                let bytes = try? await read(body, from: nil, offset, maxByteCount, plan)
            {
                return bytes
            }
            guard failure.isLoss else { throw failure }
            guard now?.isReferenced == true else {
                let reason = "a body is gone from its outside store, and its object may have been deleted"
                throw BodyStoreError(reported: EngineError(.unavailable, reason), isLoss: false)
            }
            try? bodies.store(named: failed.store).noteCorruption(failure.reported)
            throw failure
        }
    }

    func failedOffset(in body: BodyID) -> UInt64? { bodies.failedReads[body] ?? files.failedOffset(in: body) }

    private func location(of id: BodyID, catchingUp: Bool) async throws -> BodyLocation? {
        if catchingUp, try bodies.publication.view().outside != nil { try await catchUp() }
        return try await bodies.location(of: id)
    }

    private func firstPlace(of id: BodyID) async throws(BodyStoreError) -> OutsideCopy? {
        if let known = last.withLock({ $0 }), known.body == id { return known.copy }
        do throws(EngineError) { return try await bodies.location(of: id)?.copy } catch {
            throw BodyStoreError(reported: error, isLoss: false)
        }
    }

    private func read(
        _ body: StoredBody, from copy: OutsideCopy?, _ offset: UInt64, _ maxByteCount: Int, _ plan: ReadPlan?
    ) async throws(BodyStoreError) -> ByteBuffer {
        let bytes: ByteBuffer
        if let copy {
            let waiting = Phase.outsideStore.enter()
            defer { waiting.end() }
            do throws(EngineError) {
                bytes = try await copies.read(body, from: copy, at: offset, maxByteCount: maxByteCount, plan: plan)
            } catch { throw BodyStoreError(reported: error, isLoss: error.code == .corruption) }
        } else {
            bytes = try await files.read(body, at: offset, maxByteCount: maxByteCount, plan: plan)
        }
        last.withLock { $0 = (body.id, copy) }
        return bytes
    }
}
