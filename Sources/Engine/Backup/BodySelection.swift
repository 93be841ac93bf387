import BodyIdentity
import KeyValueStore
import MetadataState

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

extension BackupContents {
    /// Blocks for as long as it takes to read the names of all bodies.
    init(of snapshot: RocksDBSnapshot, isSelfContained: Bool, base: BackupBase?) throws(BackupError) {
        var (selection, builder) = (BodySelection(isSelfContained: isSelfContained, base: base), BodyInventory.Builder())
        var framed = BodyCount()
        try StoredReferences.scan(snapshot, from: []) { id, reference in
            guard selection.includes(id, reference) else { return true }
            framed.add(BackupFormat.framedByteCount(ofBody: reference.length))
            if base == nil { builder.append(id) }
            return true
        }
        self.init(isSelfContained: isSelfContained, base: base, framed: framed, inventory: builder.finish())
    }
}
