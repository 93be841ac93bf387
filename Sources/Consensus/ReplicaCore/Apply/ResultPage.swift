import KeyValueStore
import MetadataState
import Raft

/// The value of "replication/result/" + node + page number: what the operations of a session answered whose sequence numbers divide to that
/// number, kept until their proposer has acknowledged them all.
///
/// Many results share a record because the store's work is for each record, not for its bytes: a batch of operations writes the pages
/// that it touched once.
struct ResultPage {
    static let layoutVersion: UInt8 = 2
    /// Sequence numbers of a page.
    static let sequenceNumberCount: UInt64 = 16
    /// Between batches, a larger page is only in the store. A whole window then takes 8 MiB of memory, although it can hold 16 GiB.
    private static let residentByteCountMax = 8 << 10

    let number: UInt64
    /// What the stored record counts in the digest; nil: it is not stored yet.
    private(set) var contribution: StateDigest?
    /// The stored record lacks results.
    private(set) var isChanged = false
    /// One bit for each sequence number that has a result.
    private var present: UInt16 = 0
    /// The value. Results follow one another in the order of the log, so that a new one is appended. Empty: see `load`.
    private(set) var bytes: [UInt8]

    init(number: UInt64) {
        self.number = number
        bytes = [Self.layoutVersion]
    }

    /// - Throws: where the value is not what `bytes` of a page can be.
    init(number: UInt64, stored bytes: [UInt8], contribution: StateDigest) throws(DecodingFault) {
        guard number < .max / Self.sequenceNumberCount else { throw .invalid(field: "page") }
        self.number = number
        self.contribution = contribution
        self.bytes = bytes
        for result in try decode() {
            let bit = Self.bit(result.sequenceNumber)
            guard present & bit == 0 else { throw .invalid(field: "sequenceNumber") }
            present |= bit
        }
        stored(contribution)
    }

    var isResident: Bool { !bytes.isEmpty }

    /// Brings the value back into memory, if it is only in the store.
    mutating func load(of node: NodeID, from reader: some KeyValueReader) throws(MetadataStoreFailure) {
        if isResident { return }
        let key = ReplicationKeys.results(node, page: number)
        guard let value = try StoredReplication.read(reader, key),
            RecordHash.contribution(KeySchema.system, key, value) == contribution
        else { throw .damaged(RecordDamage("result", "it is missing or has changed")) }
        bytes = value
    }

    static func number(of sequenceNumber: SequenceNumber) -> UInt64 { sequenceNumber.rawValue / sequenceNumberCount }

    private static func bit(_ sequenceNumber: SequenceNumber) -> UInt16 {
        1 << UInt16(sequenceNumber.rawValue % sequenceNumberCount)
    }

    /// The first sequence number behind the page.
    var end: SequenceNumber { SequenceNumber((number + 1) * Self.sequenceNumberCount) }

    func has(_ sequenceNumber: SequenceNumber) -> Bool { present & Self.bit(sequenceNumber) != 0 }

    /// - Precondition: the sequence number is of this page, and has no result. The page is resident.
    mutating func append(_ result: SessionResult) {
        precondition(
            Self.number(of: result.sequenceNumber) == number && !has(result.sequenceNumber),
            "a result is duplicated or belongs to another page")
        precondition(isResident, "a result is added to a page that was not loaded")
        if bytes.count == 1 { bytes.reserveCapacity(Int(Self.sequenceNumberCount) * 96) }
        present |= Self.bit(result.sequenceNumber)
        isChanged = true
        bytes.append(UInt8(result.sequenceNumber.rawValue % Self.sequenceNumberCount))
        bytes.appendLittleEndian(result.index.rawValue)
        bytes.append(result.outcome)
    }

    /// `bytes` are in the store, and count this.
    mutating func stored(_ contribution: StateDigest) {
        self.contribution = contribution
        isChanged = false
        if bytes.count > Self.residentByteCountMax { bytes = [] }
    }

    /// The results, in the order of the log.
    func decode() throws(DecodingFault) -> [SessionResult] {
        var reader = BytesReader(bytes)
        try reader.readVersion(Self.layoutVersion)
        var results: [SessionResult] = []
        while reader.remaining > 0 {
            let place = UInt64(try reader.readUInt8())
            guard place < Self.sequenceNumberCount else { throw .invalid(field: "sequenceNumber") }
            results.append(
                SessionResult(
                    sequenceNumber: SequenceNumber(number * Self.sequenceNumberCount + place),
                    index: try reader.readIndex("index"),
                    outcome: try reader.readOutcome()))
        }
        return results
    }
}

/// The layout versions of the records, for the test that compares them with the document.
package enum ReplicationRecordVersions {
    package static let all: [(name: String, version: UInt8)] = [
        ("position", PositionRecord.layoutVersion), ("genesis", GenesisRecord.layoutVersion),
        ("cluster", ClusterRecord.layoutVersion), ("restore", RestoreState.layoutVersion),
        ("session", SessionRecord.layoutVersion),
        ("result", ResultPage.layoutVersion), ("topology", Topology.layoutVersion),
    ]
}
