package import MetadataState

/// What a backup file needs from outside stores. It is part of the header, so that nobody has to unpack the state to learn it.
package struct BackupOutside: Hashable, Sendable {
    package struct Store: Hashable, Sendable {
        package var name: String
        package var id: OutsideID
        /// The live copies. There are none if the state only places new bodies there.
        package var bodies: BodyCount
    }

    package var lineage: OutsideID
    /// Nil if no body is in an outside store, or if the file was written without a claim.
    package var claim: String?
    package var stores: [Store]

    /// - Returns: nil if the state needs no outside store.
    package init?(of state: OutsideState?, claim: String?) {
        guard let state, !state.neededStores.isEmpty else { return nil }
        lineage = state.lineage
        stores = state.neededStores.compactMap { state[store: $0] }.map { Store(name: $0.name, id: $0.id, bodies: $0.live) }
        self.claim = stores.contains { $0.bodies.count > 0 } ? claim : nil
    }

    func append(to bytes: inout [UInt8]) {
        lineage.append(to: &bytes)
        Self.append(claim ?? "", to: &bytes)
        bytes.append(UInt8(stores.count))
        for store in stores {
            Self.append(store.name, to: &bytes)
            store.id.append(to: &bytes)
            store.bodies.append(to: &bytes)
        }
    }

    init(_ reader: inout RecordReader, _ span: RawSpan) throws(RecordDamage) {
        lineage = try OutsideID(&reader, span)
        let name = try Self.readName(&reader, span)
        // Deleting a file drops its claim, so a file must not be able to name a cluster's.
        guard name.isEmpty || name.hasPrefix(BackupFormat.claimPrefix) else {
            throw RecordDamage("header", "its claim is not that of a backup")
        }
        claim = name.isEmpty ? nil : name
        stores = []
        for _ in 0..<(try reader.readUInt8(span)) {
            let store = try Self.readName(&reader, span)
            let id = try OutsideID(&reader, span)
            stores.append(Store(name: store, id: id, bodies: try BodyCount(&reader, span)))
        }
    }

    private static func append(_ name: String, to bytes: inout [UInt8]) {
        bytes.append(UInt8(name.utf8.count))
        bytes.append(contentsOf: name.utf8)
    }

    private static func readName(_ reader: inout RecordReader, _ span: RawSpan) throws(RecordDamage) -> String {
        let byteCount = Int(try reader.readUInt8(span))
        let name = try reader.readBytes(byteCount, span)
        guard name.allSatisfy({ (0x21...0x7E).contains($0) }) else { throw RecordDamage("header", "a name is not printable") }
        return String(decoding: name, as: UTF8.self)
    }
}
