package import KeyValueStore
package import MetadataState

/// Carries out operators' commands on an engine. Each subject has a file in this folder.
///
/// The administration API and the library both call it, so a command's checks belong here. They only translate the arguments,
/// the results and the errors.
package struct Administrator: Sendable {
    package typealias Reader = MetadataReader<RocksDBSnapshot>

    let coordinator: Coordinator

    package init(_ coordinator: Coordinator) { self.coordinator = coordinator }

    var engine: any CoordinatedEngine { coordinator.engine }

    /// Runs `body` on the read pool, with one state of all accounts.
    package func read<Value: Sendable>(
        _ options: ReadOptions = .linearizable, _ body: @escaping @Sendable (Reader) throws(MetadataReadError) -> Value
    ) async throws(AdministrationError) -> Value {
        try await forwarding { () async throws(EngineError) in
            try await engine.scan(options) { reader throws(MetadataReadError) in try body(reader.metadata) }
        }
    }

    @discardableResult
    func write<Request: WriteRequest>(_ request: Request) async throws(AdministrationError) -> Request.Reply {
        do throws(EngineError) { return try await engine.write(request) } catch { throw .engine(error) }
    }
}

extension MetadataReader<RocksDBSnapshot> {
    package func existingBucket(_ name: String) throws(MetadataReadError) -> BucketRecord {
        guard let record = try bucket(named: name) else { throw .failed(.noSuchBucket) }
        return record
    }

    /// Returns the buckets of all accounts, in the order of their names.
    package func buckets(
        after name: String = "", countMax: Int = .max, where isWanted: (BucketRecord) -> Bool = { _ in true }
    ) throws(MetadataReadError) -> [(name: String, record: BucketRecord)] {
        var found: [(name: String, record: BucketRecord)] = []
        var cursor = try cursor(in: KeySchema.buckets, from: KeySchema.bucket(name) + [0], to: [0xFF])
        while cursor.isValid, found.count < countMax {
            let record = try cursor.decodeValue(BucketRecord.decode)
            if isWanted(record) { found.append((String(decoding: cursor.copiedKey, as: UTF8.self), record)) }
            try cursor.step()
        }
        return found
    }
}
