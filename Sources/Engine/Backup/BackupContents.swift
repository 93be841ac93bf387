import MetadataState

/// Which bodies a file with data has. A header without this part stands for exactly the state's local bodies.
package struct BackupContents: Hashable, Sendable {
    let isSelfContained: Bool
    let base: BackupBase?
    let bodyCount: UInt64
    let framedByteCount: UInt64
    /// Empty in a differential backup.
    let inventory: BodyInventory

    init(isSelfContained: Bool, base: BackupBase?, framed: BodyCount, inventory: BodyInventory) {
        (self.isSelfContained, self.base, self.inventory) = (isSelfContained, base, inventory)
        (bodyCount, framedByteCount) = (framed.count, framed.bytes)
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
