import MetadataState
package import Raft

/// What a member tells all others about its store, as often as its status.
package struct StoreReport: Hashable, Sendable {
    package var isDamaged = false
    /// The last check that passed began when this entry was applied; 0: none has passed since the node started.
    package var soundAt = LogIndex.zero
    /// The same for the last check that found damage, even if that has been repaired since.
    package var damagedAt = LogIndex.zero
    /// The receiver is asked to check its store once it has applied this entry; 0: it is not.
    package var checkAt = LogIndex.zero
    /// The sender waits for a snapshot of the leader that contains this entry; 0: it does not.
    package var rebuildAt = LogIndex.zero
    /// The sender's running digest at an entry where the receiver probably knows its own.
    package var mark: DigestMark?

    package init() {}
}

extension [UInt8] {
    mutating func append(_ report: StoreReport) {
        appendCode(PeerMessage.Kind.store)
        appendFlag(report.isDamaged)
        for index in [report.soundAt, report.damagedAt, report.checkAt, report.rebuildAt] { appendLittleEndian(index.rawValue) }
        appendOptional(report.mark) { bytes, mark in
            for number in [mark.index.rawValue, mark.digest.low, mark.digest.high] { bytes.appendLittleEndian(number) }
        }
    }
}

extension BytesReader {
    mutating func readStoreReport() throws(DecodingFault) -> StoreReport {
        var report = StoreReport()
        report.isDamaged = try readBool("is damaged")
        report.soundAt = try readIndex("sound at")
        report.damagedAt = try readIndex("damaged at")
        report.checkAt = try readIndex("check at")
        report.rebuildAt = try readIndex("rebuild at")
        report.mark = try readOptional("mark is there") {
            try DigestMark(index: $0.readIndex("index"), digest: StateDigest(low: $0.readUInt64(), high: $0.readUInt64()))
        }
        return report
    }
}
