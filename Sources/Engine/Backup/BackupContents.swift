import BodyIdentity
import KeyValueStore
import MetadataState

/// Which bodies a file with data has. A header without this part stands for exactly the state's local bodies.
package struct BackupContents: Hashable, Sendable {
    let isSelfContained: Bool
    let base: BackupBase?
    private(set) var bodyCount: UInt64 = 0
    private(set) var framedByteCount: UInt64 = 0
    /// Empty in a differential backup.
    private(set) var inventory = BodyInventory()

    /// Blocks for as long as it takes to read the names of all bodies.
    init(of snapshot: RocksDBSnapshot, isSelfContained: Bool, base: BackupBase?) throws(BackupError) {
        (self.isSelfContained, self.base) = (isSelfContained, base)
        var (selection, builder) = (BodySelection(isSelfContained: isSelfContained, base: base), BodyInventory.Builder())
        var framed = BodyCount()
        try StoredReferences.scan(snapshot, from: []) { id, reference in
            guard selection.includes(id, reference) else { return true }
            framed.add(BackupFormat.framedByteCount(ofBody: reference.length))
            if base == nil { builder.append(id) }
            return true
        }
        (bodyCount, framedByteCount, inventory) = (framed.count, framed.bytes, builder.finish())
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(isSelfContained ? 1 : 0)
        bytes.append(base == nil ? 0 : 1)
        base?.append(to: &bytes)
        bytes.appendLittleEndian(bodyCount)
        bytes.appendLittleEndian(framedByteCount)
        inventory.append(to: &bytes)
    }

    init(_ reader: inout RecordReader, _ span: RawSpan) throws(RecordDamage) {
        isSelfContained = try BackupHeader.readFlag(&reader, span)
        base = try BackupHeader.readFlag(&reader, span) ? BackupBase(&reader, span) : nil
        bodyCount = try reader.readUInt64(span)
        framedByteCount = try reader.readUInt64(span)
        inventory = try BodyInventory(&reader, span)
        guard framedByteCount <= BackupFormat.byteCountMax else { throw RecordDamage("header", "its bodies are too large") }
    }
}

/// Decides which of a state's bodies go into a file with data. Ask in ascending order of ids.
struct BodySelection: Sendable {
    private let isSelfContained: Bool
    private var inBase: BodyInventory.Cursor

    init(isSelfContained: Bool, base: BackupBase?) {
        (self.isSelfContained, inBase) = (isSelfContained, BodyInventory.Cursor(base?.inventory))
    }

    mutating func includes(_ id: BodyID, _ reference: BodyReference) -> Bool {
        (isSelfContained || reference.copy == nil) && !inBase.contains(id)
    }
}

extension BackupHeader {
    package var isSelfContained: Bool { contents?.isSelfContained ?? false }
    /// Nil unless the backup is differential.
    package var base: BackupBase? { contents?.base }
    /// In this file.
    package var bodyCount: UInt64 { contents?.bodyCount ?? (hasBodies ? figures.bodies : 0) }

    /// In this file and its base together.
    package var savedBodies: (count: UInt64, bytes: UInt64) {
        guard hasBodies else { return (0, 0) }
        var (count, bytes) = (figures.bodies, figures.bodyBytes)
        for store in outside?.stores ?? [] where isSelfContained {
            count &+= store.bodies.count
            bytes &+= store.bodies.bytes
        }
        return (count, bytes)
    }
}
