import MetadataState

/// The records are the module's own; this is how the fuzz target reaches them.
package enum ReplicationRecordCheck {
    package static func check(_ bytes: [UInt8]) {
        if let record = try? PositionRecord.decode(bytes) { precondition(record.encode() == bytes) }
        if let record = try? GenesisRecord.decode(bytes) { precondition(record.encode() == bytes) }
        if let record = try? ClusterRecord.decode(bytes) { precondition(record.encode() == bytes) }
        if let record = try? SessionRecord.decode(bytes) { precondition(record.encode() == bytes) }
        if let record = try? RequestRecord(document: bytes) { precondition(record.encode() == bytes) }
        if let record = try? Topology.decode(bytes) { precondition(record.encode() == bytes) }
        if let record = try? RestoreState.decode(bytes) { precondition((try? RestoreState.decode(record.encode())) == record) }
        if let step = try? RestoreStep(decoding: bytes) { precondition((try? RestoreStep(decoding: step.encoded())) == step) }
        _ = try? ResultPage(number: 0, stored: bytes, contribution: StateDigest(low: 0, high: 0)).decode()
        let context = MemberContext(decoding: bytes)
        if context.update != nil { precondition(context.encoded() == bytes) }
        checkOutcome(bytes)
    }

    private static func checkOutcome(_ bytes: [UInt8]) {
        var reader = BytesReader(bytes)
        guard let outcome = try? reader.readOutcome() else { return }
        // The decoder repairs a detail that is not UTF-8.
        for case .failure(let error) in outcome.results where error.detail.unicodeScalars.contains("\u{FFFD}") { return }
        var encoded: [UInt8] = []
        encoded.append(outcome)
        precondition(encoded.elementsEqual(bytes.dropLast(reader.remaining)))
    }
}
