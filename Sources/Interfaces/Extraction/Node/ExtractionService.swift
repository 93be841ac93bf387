import AdminDocuments
import Authorization
import BodyIdentity
package import Encryption
package import Engines
import Foundation
import KeyValueStore
package import MetadataState
package import NIOCore
import SharedOperations

/// A node's side of an extraction. It keeps nothing between requests, so each may go to another node.
package struct ExtractionService: Sendable {
    let engine: any CoordinatedEngine
    let administrator: Administrator
    let keys: any KeyService
    /// The accounts of the configuration.
    let owners: [Owner]
    let readThrough: Set<String>
    let cause: ChangeCause

    package init(
        _ coordinator: Coordinator, keys: any KeyService, owners: [Owner], readThrough: Set<String>, operatorName: String?
    ) {
        (engine, administrator, self.keys) = (coordinator.engine, Administrator(coordinator), keys)
        (self.owners, self.readThrough, cause) = (owners, readThrough, .administrator(operatorName))
    }

    /// - Parameters:
    ///   - next: gives the body of a `NodeRequest`.
    ///   - subject: is told what the request is about, for the audit.
    /// - Throws: `ExtractionRefusal`, `MalformedExtraction`, `EngineError`, or what `next` throws.
    package func respond(to next: @escaping @Sendable () async throws -> ByteBuffer?, subject: (String) -> Void) async throws
        -> [UInt8]
    {
        let received = ReceivedRequest(next)
        switch try await received.step() {
        case .greet: return []
        case .prepare(let request):
            subject("step=\(request.performs ? "prepare" : "preview") bucket=\(request.name.prefix(64))")
            return AdminJSON.encode(try await prepare(request))
        case .look(let request):
            subject("step=look bucket=\(request.bucket.prefix(64))")
            return AdminJSON.encode(try await look(request))
        case .checkRoom(let request):
            subject("step=check-room bucket=\(request.bucket.prefix(64))")
            try await checkRoom(request)
            return []
        case .tryKey(let bytes):
            let encryption = try bytes.decoded(ObjectEncryption.decode)
            subject("step=try-key name=\(encryption.key.name.prefix(128))")
            return AdminJSON.encode(await tryKey(of: encryption))
        case .write(let request):
            subject(
                "step=write bucket=\(request.bucket.prefix(64)) key=\(String(decoding: request.key.prefix(1024), as: UTF8.self))"
            )
            let result: Result<WriteReply, any Error>
            do { result = .success(try await write(request, received, to: engine)) } catch {
                result = .failure(await received.failure ?? error)
            }
            try await received.skipRest()
            return AdminJSON.encode(try result.get())
        case .readOutside(let request):
            let copy = try request.copy.decoded(OutsideCopy.decode)
            subject("step=read store=\(copy.store.prefix(64)) body=\(copy.body)")
            return try await read(copy, request)
        }
    }

    private func look(_ request: LookRequest) async throws -> [TargetKey] {
        guard request.keys.count <= LookRequest.keyCountMax else { throw MalformedExtraction("it has too many keys") }
        let keys = try request.keys.map { try ObjectKey([UInt8]($0)) }
        return try await engine.scan(.linearizable) { reader throws(MetadataReadError) in
            guard let bucket = try reader.bucket(named: request.bucket) else { return keys.map { _ in TargetKey() } }
            var (found, versionCount) = ([TargetKey](), 0)
            for key in keys where versionCount < TargetKey.versionCountMax {
                let target = try TargetKey(key, in: bucket, allVersions: request.allVersions, reader.metadata)
                found.append(target)
                versionCount += target.fingerprints.count
            }
            return found
        }
    }

    private func checkRoom(_ request: RoomRequest) async throws {
        let key = try ObjectKey([UInt8](request.key))
        let room = CheckRoom(
            bucket: BucketReference(name: request.bucket, requiredOwner: nil), key: key, byteCount: request.byteCount)
        try await engine.scan(.linearizable) { reader throws(MetadataReadError) in
            // A preview has not created the bucket.
            if let bucket = try reader.bucket(named: request.bucket) { try reader.metadata.checkRoom(room, in: bucket) }
        }
    }

    /// The data key stays on the node. The caller only learns whether it opens.
    private func tryKey(of encryption: ObjectEncryption) async -> KeyReply {
        var reply = KeyReply(opens: await keys.problem(with: encryption.key) == nil)
        do throws(KeyError) { _ = try await keys.wrap(ObjectCipher.newDataKey(), keyID: encryption.keyID) } catch {
            reply.wrappingProblem = S3Error(error).message
        }
        return reply
    }

    private func read(_ copy: OutsideCopy, _ request: OutsideRequest) async throws -> [UInt8] {
        guard (1...OutsideRequest.byteCountMax).contains(request.byteCount), request.length <= StoredBody.lengthMax,
            request.offset < request.length, UInt64(request.byteCount) <= request.length - request.offset
        else { throw MalformedExtraction("its range is not in the body") }
        let (reader, body) = (engine.outside.makeReader(of: copy), StoredBody(id: copy.body, length: request.length))
        var bytes = ByteBuffer()
        while case let done = bytes.readableBytes, done < request.byteCount {
            do throws(BodyStoreError) {
                bytes.writeImmutableBuffer(
                    try await reader.read(body, at: request.offset + UInt64(done), maxByteCount: request.byteCount - done))
            } catch {
                throw ExtractionRefusal(
                    "its content is in the outside store \(copy.store), where the node cannot read it: \(error.reported.detail)"
                )
            }
        }
        return Array(buffer: bytes.withChecksum)
    }
}

extension TargetKey {
    fileprivate init(_ key: ObjectKey, in bucket: BucketRecord, allVersions: Bool, _ reader: MetadataReader<RocksDBSnapshot>)
        throws(MetadataReadError)
    {
        self.init()
        var marker: ListObjectVersionsPage.Marker?
        repeat {
            let page = try KeySelection.key(key.bytes).page(
                of: bucket, after: marker, countMax: allVersions ? 1000 : 1, in: reader)
            if marker == nil, let newest = page.versions.first {
                (newestId, revision) = (newest.versionID.text, newest.isDeleteMarker ? 0 : newest.revision)
                newestMilliseconds = newest.object.lastModifiedMilliseconds
            }
            fingerprints += page.infos.map(PlannedVersion.fingerprint)
            marker = page.next
        } while marker != nil && allVersions && fingerprints.count < Self.versionCountMax
        fingerprints.reverse()
        if bucket.versioning == .suspended, let null = try reader.nullVersion(of: key, in: bucket) {
            hasHiddenNull = !null.isLatest && !null.record.flags.contains(.isDeleteMarker)
        }
    }
}
