import KeyValueStore
import MetadataState
import Raft

/// The sessions of the replicated state: what makes an operation that is sent twice take effect once.
///
/// The results of a session lie within its window, and go when their proposer has acknowledged them.
struct SessionTable {
    struct Session {
        var record: SessionRecord
        /// What the stored record counts in the digest; nil: it is not stored yet.
        var contribution: StateDigest?
        /// The stored record says something else.
        var isChanged = false
        /// Those with results from the mark on, sorted by number.
        var pages: [ResultPage] = []

        /// Where the page is, or belongs.
        func place(ofPage number: UInt64) -> Int {
            // Mostly at the end.
            (pages.lastIndex { $0.number < number } ?? -1) + 1
        }

        func has(_ sequenceNumber: SequenceNumber) -> Bool {
            let number = ResultPage.number(of: sequenceNumber)
            let place = place(ofPage: number)
            return place < pages.count && pages[place].number == number && pages[place].has(sequenceNumber)
        }

        /// - Precondition: `has(result.sequence number)` is false.
        mutating func keep(_ result: SessionResult, in reader: some KeyValueReader) throws(MetadataStoreFailure) {
            let number = ResultPage.number(of: result.sequenceNumber)
            let place = place(ofPage: number)
            if place == pages.count || pages[place].number != number {
                pages.insert(ResultPage(number: number), at: place)
            }
            if !pages[place].isResident { try pages[place].load(of: record.session.node, from: reader) }
            pages[place].append(result)
        }
    }

    /// The newest of each node, sorted by node.
    private(set) var sessions: [Session] = []

    init(loading reader: some KeyValueReader) throws(MetadataStoreFailure) {
        try StoredReplication.forEach(reader, ReplicationKeys.sessionPrefix) { (key, value) throws(MetadataStoreFailure) in
            let record = try StoredReplication.decoded("session", value, SessionRecord.decode)
            guard key == ReplicationKeys.session(record.session.node) else {
                throw .damaged(RecordDamage("session", "it belongs to another node"))
            }
            sessions.append(
                Session(record: record, contribution: RecordHash.contribution(KeySchema.system, key, value)))
        }
        for place in sessions.indices {
            let node = sessions[place].record.session.node
            let first = ReplicationKeys.results(node, page: 0)
            let end = ReplicationKeys.results(node, page: .max)
            try StoredReplication.forEach(reader, from: first, to: end) { (key, value) throws(MetadataStoreFailure) in
                guard let number = ReplicationKeys.page(in: key) else {
                    throw .damaged(RecordDamage("result", "its key is malformed"))
                }
                let contribution = RecordHash.contribution(KeySchema.system, key, value)
                sessions[place].pages.append(
                    try StoredReplication.decoded("result", value) { (bytes) throws(DecodingFault) in
                        try ResultPage(number: number, stored: bytes, contribution: contribution)
                    })
            }
        }
    }

    /// The open ones.
    var open: [SessionID] { sessions.filter(\.record.isOpen).map(\.record.session) }

    func place(of node: NodeID) -> Int? { sessions.indices.first { sessions[$0].record.session.node == node } }

    subscript(place: Int) -> Session {
        get { sessions[place] }
        _modify { yield &sessions[place] }
    }

    /// Another store takes the place of the one that they are in. Their pages must be copied to it.
    mutating func forgetStored() {
        for place in sessions.indices {
            sessions[place].contribution = nil
            sessions[place].isChanged = true
        }
    }

    mutating func remove(at place: Int) { sessions.remove(at: place) }

    mutating func add(_ session: Session) {
        let node = session.record.session.node
        sessions.insert(session, at: sessions.firstIndex { $0.record.session.node > node } ?? sessions.count)
    }
}
