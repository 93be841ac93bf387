import Checksum
import MetadataState

/// What a differential backup knows about the full backup that it builds on. All of it comes from that file's header.
package struct BackupBase: Hashable, Sendable {
    package static let byteCountMax = BodyInventory.byteCountMax + 64

    package let fingerprint: UInt128
    /// Milliseconds UTC.
    package let created: UInt64
    package let index: UInt64
    /// 0 for a single node.
    let clusterID: UInt64
    package let isSelfContained: Bool
    package let inventory: BodyInventory

    /// - Throws: `.wrongBase`.
    package init(of file: OpenedBackup) throws(BackupError) {
        let header = file.header
        if let obstacle = header.obstacleAsBase { throw .wrongBase(reason: "\(file.path) cannot be a base: \(obstacle)") }
        (fingerprint, created, index) = (header.fingerprint, header.created, header.index)
        clusterID = header.cluster?.id ?? 0
        isSelfContained = header.isSelfContained
        inventory = header.contents?.inventory ?? BodyInventory()
    }

    /// For a request to the server.
    package func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        bytes.appendLittleEndian(BackupFormat.checksum(bytes))
        return bytes
    }

    /// - Throws: `.wrongBase`.
    package init(decoding bytes: [UInt8]) throws(BackupError) {
        guard let base = try? Self.decode(bytes), base.encode() == bytes else {
            throw .wrongBase(reason: "the description of the base is damaged")
        }
        self = base
    }

    private static func decode(_ bytes: [UInt8]) throws(RecordDamage) -> BackupBase {
        let span = unsafe bytes.span.bytes
        var reader = RecordReader("base")
        return try BackupBase(&reader, span)
    }

    func append(to bytes: inout [UInt8]) {
        let (low, high) = (UInt64(truncatingIfNeeded: fingerprint), UInt64(fingerprint >> 64))
        for number in [low, high, created, index, clusterID] { bytes.appendLittleEndian(number) }
        bytes.append(isSelfContained ? 1 : 0)
        inventory.append(to: &bytes)
    }

    init(_ reader: inout RecordReader, _ span: RawSpan) throws(RecordDamage) {
        let low = try reader.readUInt64(span)
        fingerprint = UInt128(try reader.readUInt64(span)) << 64 | UInt128(low)
        created = try reader.readUInt64(span)
        index = try reader.readUInt64(span)
        clusterID = try reader.readUInt64(span)
        isSelfContained = try BackupHeader.readFlag(&reader, span)
        inventory = try BodyInventory(&reader, span)
    }
}

extension BackupHeader {
    /// Identifies a base. Unlike the snapshot's id, it is known from the beginning of a stream.
    var fingerprint: UInt128 { unsafe encode().withUnsafeBytes { unsafe SipHash128.hash($0, key: BackupFormat.digestKey) } }

    var obstacleAsBase: String? {
        if base != nil { return "it is a differential backup itself. Use a full one" }
        if !hasBodies { return "it was made without data. Use a full backup" }
        guard contents == nil, figures.bodies > 0 else { return nil }
        return "it was made before cluster version 14, and does not list its bodies. Take a new full backup"
    }
}
