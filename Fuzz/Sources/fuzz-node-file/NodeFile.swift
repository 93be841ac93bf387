import BodyIdentity
import FileAccess
import FileAccessTestKit
import MetadataState
import Raft
import ReplicaCore

/// The small files in a node's directories. Most end with a checksum, so the input is also tried with the right one appended.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzNodeFile(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    var bytes = Array(UnsafeBufferPointer(start: data, count: count))
    checkCache(bytes)
    checkDamagedBodies(bytes)
    check(bytes)
    if bytes.starts(with: SnapshotManifest.magic), count >= SnapshotManifest.headByteCount {
        withUnsafeBytes(of: UInt32(count + 4).littleEndian) { bytes.replaceSubrange(12..<16, with: $0) }
    }
    bytes.appendLittleEndian(bytes.checksum)
    check(bytes)
    return 0
}

private func check(_ bytes: [UInt8]) {
    if let mark = DirectoryMark.Finding(decoding: bytes).mark { precondition(mark.encode() == bytes, "a mark changes") }
    if let pointer = try? StorePointer(decoding: bytes) { precondition(pointer.encode() == bytes, "a pointer changes") }
    if let manifest = try? SnapshotManifest(decoding: bytes) { precondition(manifest.encode() == bytes, "a manifest changes") }
    if let identity = try? NodeIdentityFile.Contents(decoding: bytes, path: "") {
        precondition((try? NodeIdentityFile.Contents(decoding: identity.encode(), path: "")) == identity, "an identity changes")
    }
    if let record = JoinRecord.decoded(bytes) {
        precondition((try? JoinRecord.decoded(record.encoded()))?.members == record.members, "the members of a join change")
    }
    let disk = makeDisk(with: bytes, at: "/\(NodeIdentityFile.fenceFileName)")
    _ = try? NodeIdentityFile(dataDirectory: "", fileSystem: disk).loadFence(of: NodeIdentity(NodeID(1), Incarnation(1)))
}

private func checkCache(_ bytes: [UInt8]) {
    _ = CacheKey(fileName: String(decoding: bytes, as: UTF8.self))
    // The header is longer than any input, so zeros fill it up after the magic, the mask and the first checksum.
    let (head, content) = (Array(bytes.prefix(20)), Array(bytes.dropFirst(20)))
    let padded = head + [UInt8](repeating: 0, count: Int(CacheFile.headerByteCount) - head.count) + content
    let body = StoredBody(id: BodyID(origin: 1, sequence: 1), length: 4)
    for bytes in [bytes, padded] {
        guard let cache = try? CacheFile(file: makeDisk(with: bytes, at: "/cache").open("/cache", .read)),
            let mask = try? cache.readMask(), CacheIndex.byteCount(mask) > 0, let run = try? cache.read(0..<1, of: body)
        else { continue }
        precondition(run.bytes(at: body.length - 1, maxByteCount: 1) != nil, "a cached block is whole")
    }
}

private func checkDamagedBodies(_ bytes: [UInt8]) {
    let configuration = LocalEngineConfiguration(fileSystem: makeDisk(with: bytes, at: "/DAMAGED-BODIES"))
    let bodies = DamagedBodiesFile(configuration, countMax: 4).bodies.values
    precondition(bodies.count <= 4 && bodies.allSatisfy { $0.length <= StoredBody.lengthMax }, "the findings are bounded")
}

private func makeDisk(with bytes: [UInt8], at path: String) -> FaultyFileSystem {
    let disk = FaultyFileSystem()
    do throws(FileSystemError) { try disk.open(path, .createNew).write(bytes) } catch {
        preconditionFailure("a healthy disk is written: \(error)")
    }
    return disk
}
