import BodyIdentity

/// The value of "outside" (docs/formats/outside-state.md). Registering the first outside store creates it.
package struct OutsideState: FieldRecord {
    /// The record is rewritten by every batch that changes a counter, so it has to stay small.
    package static let storeCountMax = 64

    package var lineages: OutsideLineages
    package var stores: [OutsideStoreRecord] = []
    package var defaultPlace = BodyPlace.local
    /// Bodies that are queued to move back to the nodes.
    package var returns = BodyCount()
    /// Of buckets, and of part tasks.
    package var jobCount: UInt64 = 0
    /// How often a manifest has changed without its version's record, which `PartCache` must notice. It is stored only if it is not 0.
    var replacedPartCount: UInt64 = 0

    package init(lineage: OutsideID) { lineages = OutsideLineages(own: lineage) }

    /// New copies are made in this lineage.
    package var lineage: OutsideID { lineages.own }

    package subscript(store name: String) -> OutsideStoreRecord? { stores.first { $0.name == name } }

    /// The whole move queue.
    package var moves: BodyCount {
        stores.reduce(returns) { BodyCount(count: $0.count + $1.moves.count, bytes: $0.bytes &+ $1.moves.bytes) }
    }

    /// The stores that every node must have in its configuration.
    package var neededStores: [String] { stores.filter { $0.isInUse || defaultPlace.store == $0.name }.map(\.name) }

    package func append(to bytes: inout [UInt8]) {
        lineages.append(to: &bytes)
        bytes.appendList(stores)
        defaultPlace.append(to: &bytes)
        returns.append(to: &bytes)
        bytes.appendLittleEndian(jobCount)
        if replacedPartCount != 0 { bytes.appendLittleEndian(replacedPartCount) }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        lineages = try OutsideLineages(&reader, bytes)
        stores = try reader.readList(bytes)
        defaultPlace = try BodyPlace(&reader, bytes)
        returns = try BodyCount(&reader, bytes)
        jobCount = try reader.readUInt64(bytes)
        guard reader.offset < bytes.byteCount else { return }
        replacedPartCount = try reader.readUInt64(bytes)
        guard replacedPartCount != 0 else { throw RecordDamage("OutsideState", "its count of replaced parts is 0") }
    }
}

package struct OutsideStoreRecord: FieldRecord {
    package var name: String
    package var id: OutsideID
    package var live = BodyCount()
    package var reserved = BodyCount()
    package var released = BodyCount()
    /// Bodies that are queued to move here.
    package var moves = BodyCount()
    /// Buckets that are placed here, plus jobs that move bodies here.
    package var placementCount: UInt64 = 0

    package init(name: String, id: OutsideID) { (self.name, self.id) = (name, id) }

    /// Each id has its own marker, so clusters that share a bucket never overwrite each other's.
    package static func markerKey(_ id: OutsideID) -> String { "stores/\(id)" }

    fileprivate var isInUse: Bool { live.count > 0 || moves.count > 0 || placementCount > 0 }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(name)
        id.append(to: &bytes)
        for count in [live, reserved, released, moves] { count.append(to: &bytes) }
        bytes.appendLittleEndian(placementCount)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        name = try reader.readText(bytes)
        id = try OutsideID(&reader, bytes)
        live = try BodyCount(&reader, bytes)
        reserved = try BodyCount(&reader, bytes)
        released = try BodyCount(&reader, bytes)
        moves = try BodyCount(&reader, bytes)
        placementCount = try reader.readUInt64(bytes)
    }
}

package struct BodyCount: FieldRecord {
    package var count: UInt64
    package var bytes: UInt64

    package init(count: UInt64 = 0, bytes: UInt64 = 0) { (self.count, self.bytes) = (count, bytes) }

    package mutating func add(_ length: UInt64, times: Int = 1) {
        count &+= UInt64(truncatingIfNeeded: times)
        bytes &+= UInt64(truncatingIfNeeded: times) &* length
    }

    package func append(to record: inout [UInt8]) {
        record.appendLittleEndian(count)
        record.appendLittleEndian(bytes)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        try self.init(count: reader.readUInt64(bytes), bytes: reader.readUInt64(bytes))
    }
}

// MARK: Counting

/// A record that the counters of `OutsideState` include.
protocol OutsideCounted: FieldRecord {
    /// - Parameter times: 1 when the record is written, and -1 when it is removed.
    func count(in state: inout OutsideState, times: Int)
}

extension OutsideState {
    mutating func update(store name: String?, _ change: (inout OutsideStoreRecord) -> Void) {
        if let place = stores.firstIndex(where: { $0.name == name }) { change(&stores[place]) }
    }

    var withoutCounts: OutsideState {
        var state = self
        (state.returns, state.jobCount) = (BodyCount(), 0)
        state.stores = stores.map { OutsideStoreRecord(name: $0.name, id: $0.id) }
        return state
    }
}

extension CopyRecord: OutsideCounted {
    func count(in state: inout OutsideState, times: Int) {
        state.update(store: copy.store) { store in
            switch phase {
            case .reserved, .reservedForMove: store.reserved.add(length, times: times)
            case .live: store.live.add(length, times: times)
            case .released: store.released.add(length, times: times)
            }
        }
    }
}

extension BodyMove: OutsideCounted {
    func count(in state: inout OutsideState, times: Int) {
        if target == .local { state.returns.add(body.length, times: times) }
        state.update(store: target.store) { $0.moves.add(body.length, times: times) }
    }
}

extension BucketPlacement: OutsideCounted {
    func count(in state: inout OutsideState, times: Int) {
        let step = UInt64(truncatingIfNeeded: times)
        if job != nil { state.jobCount &+= step }
        for name in [place?.store, job?.target.store] { state.update(store: name) { $0.placementCount &+= step } }
    }
}
