import FileAccess
import FileAccessTestKit
import MetadataState
import Raft
import ReplicaCore

/// The small files in a node's directories. Each ends with a checksum, so the input is also tried with the right one appended.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzNodeFile(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    var bytes = Array(UnsafeBufferPointer(start: data, count: count))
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
    let disk = FaultyFileSystem()
    do throws(FileSystemError) { try disk.open("/\(NodeIdentityFile.fenceFileName)", .createNew).write(bytes) } catch {
        preconditionFailure("a healthy disk is written: \(error)")
    }
    _ = try? NodeIdentityFile(dataDirectory: "", fileSystem: disk).loadFence(of: NodeIdentity(NodeID(1), Incarnation(1)))
}
